interface Wanted<T> {
  key: string;
  done: (value: T | undefined) => void;
  failed: (err: unknown) => void;
}

/**
 * together makes one question of those that are asked within a moment, in parts of at most so many keys. A key that the answer
 * does not have is undefined.
 */
export function together<T>(most: number, ask: (keys: string[]) => Promise<Map<string, T>>): (key: string) => Promise<T | undefined> {
  let waiting: Wanted<T>[] = [];
  const go = () => {
    const all = waiting;
    waiting = [];
    for (let i = 0; i < all.length; i += most) {
      const part = all.slice(i, i + most);
      ask(part.map((w) => w.key)).then(
        (found) => part.forEach((w) => w.done(found.get(w.key))),
        (err: unknown) => part.forEach((w) => w.failed(err)),
      );
    }
  };
  return (key) =>
    new Promise((done, failed) => {
      if (waiting.length === 0) setTimeout(go, 50);
      waiting.push({ key, done, failed });
    });
}
