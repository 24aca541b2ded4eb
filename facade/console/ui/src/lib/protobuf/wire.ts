// Protobuf as it travels: numbered fields without names.

/** What is wrong with bytes that are no Protobuf, or damaged. */
export type Wrong = 'cut' | 'number' | 'tag' | 'group' | 'deep';

export class WireError extends Error {
  constructor(
    readonly wrong: Wrong,
    /** The first byte that cannot be read, counted from 0. */
    readonly at: number,
  ) {
    super(`${wrong} at byte ${at}`);
  }
}

export interface Field {
  number: number;
  /** 0 varint, 1 of 64 bits, 2 of a length, 3 group, 5 of 32 bits. */
  wire: 0 | 1 | 2 | 3 | 5;
  value: bigint | Uint8Array | Field[];
}

/** How deep messages may be in one another; the libraries of Protobuf have the same limit. */
export const deepest = 100;

class Reader {
  constructor(
    private readonly bytes: Uint8Array,
    public at = 0,
  ) {}

  get done(): boolean {
    return this.at >= this.bytes.length;
  }

  fail(wrong: Wrong, at = this.at): never {
    throw new WireError(wrong, this.bytes.byteOffset + at);
  }

  varint(): bigint {
    const from = this.at;
    let small = 0;
    let large = 0n;
    for (let i = 0; ; i++) {
      if (this.done) this.fail('cut', from);
      if (i === 10) this.fail('number', from);
      const b = this.bytes[this.at++]!;
      if (i < 4) small |= (b & 0x7f) << (7 * i);
      else large |= BigInt(b & 0x7f) << BigInt(7 * i);
      if (b < 0x80) return i < 4 ? BigInt(small) : BigInt.asUintN(64, large | BigInt(small));
    }
  }

  take(length: number): Uint8Array {
    if (length > this.bytes.length - this.at) this.fail('cut');
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }

  fields(group: number, depth: number): Field[] {
    const found: Field[] = [];
    while (!this.done) {
      const from = this.at;
      const tag = Number(this.varint());
      const number = Math.floor(tag / 8);
      const wire = tag % 8;
      if (number === 0 || number >= 2 ** 29) this.fail('tag', from);
      if (wire === 4) {
        if (number !== group) this.fail('group', from);
        return found;
      }
      if (wire === 0) found.push({ number, wire, value: this.varint() });
      else if (wire === 1) found.push({ number, wire, value: this.take(8) });
      else if (wire === 2) found.push({ number, wire, value: this.take(Number(this.varint())) });
      else if (wire === 5) found.push({ number, wire, value: this.take(4) });
      else if (wire !== 3) this.fail('tag', from);
      else if (depth >= deepest) this.fail('deep', from);
      else found.push({ number, wire, value: this.fields(number, depth + 1) });
    }
    if (group !== 0) this.fail('cut');
    return found;
  }
}

/** readFields reads the fields of one message. Those that have a length are left as bytes. Bad bytes are a WireError. */
export function readFields(bytes: Uint8Array, depth = 0): Field[] {
  if (depth > deepest) throw new WireError('deep', bytes.byteOffset);
  return new Reader(bytes).fields(0, depth);
}

/** readPacked reads numbers that follow one another: varints, or of so many bytes each. */
export function readPacked(bytes: Uint8Array, size: 0 | 4 | 8): (bigint | Uint8Array)[] {
  const reader = new Reader(bytes);
  const found: (bigint | Uint8Array)[] = [];
  while (!reader.done) found.push(size === 0 ? reader.varint() : reader.take(size));
  return found;
}
