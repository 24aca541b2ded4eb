// The attributes of a message as the Send form edits them.
import { attributesOf, typesAttribute, type Attribute } from './content';
import { member } from './rawjson';

export interface AttributeRow extends Attribute {
  /** The JSON of a message that is sent again, until its value or type is edited. */
  json?: string;
}

export function attributeRows(json = '{}'): AttributeRow[] {
  return attributesOf(json).filter((a) => a.name !== 'AWS.MessageDeduplicationId').map((a) => ({ ...a, json: member(json, a.name) }));
}

/** editRow applies an edit. An edited JSON value of a type that SQS lacks becomes a string. */
export function editRow(row: AttributeRow, edit: Partial<Attribute>): AttributeRow {
  if (edit.name !== undefined) return { ...row, ...edit };
  return { name: row.name, value: row.value, type: /^(String|Number|Binary)/.test(row.type) ? row.type : 'String', ...edit };
}

const isBlank = (row: AttributeRow) => row.name === '' && row.value === '';

/** The service stores some fields of SQS and SNS messages in attributes with a name that clients cannot use. */
const isSQSName = (name: string) => /^AWS\.(Subject|TraceHeader|Bodies)$/.test(name) || (/^(?!aws\.|amazon\.)[\p{L}\p{Nd}_-]+(\.[\p{L}\p{Nd}_-]+)*$/iu.test(name) && name.length <= 256);

export function nameProblem(row: AttributeRow, all: AttributeRow[], sqs: boolean) {
  if (row.name === '') return isBlank(row) ? undefined : 'wrong.empty';
  if (all.find((other) => other.name === row.name) !== row) return 'send.attrtwice';
  if (/^dms\./i.test(row.name)) return 'send.reservedattr';
  return row.name === typesAttribute || (sqs && !isSQSName(row.name)) ? 'send.badattrname' : undefined;
}

export function valueProblem(row: AttributeRow, sqs: boolean) {
  if (isBlank(row)) return undefined;
  if (sqs && row.value === '') return 'send.noattrvalue';
  if (row.type.startsWith('Number') && !/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(row.value)) return 'send.badnumber';
  return row.type.startsWith('Binary') && !/^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(row.value) ? 'send.badbinary' : undefined;
}

/** attributesJSON writes the attributes as an SQS client's are stored. In other queues, a Number is a JSON number if it can be. */
export function attributesJSON(rows: AttributeRow[], sqs: boolean): string | undefined {
  const fields: string[] = [];
  const types: [name: string, type: string][] = [];
  for (const { name, type, value, json } of rows.filter((row) => !isBlank(row))) {
    const text = json ?? (!sqs && type === 'Number' && /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(value) ? value : JSON.stringify(value));
    fields.push(`${JSON.stringify(name)}: ${text}`);
    if (text.startsWith('"') && type !== 'String') types.push([name, type]);
  }
  if (types.length > 0) fields.push(`"${typesAttribute}": ${JSON.stringify(Object.fromEntries(types))}`);
  return fields.length > 0 ? `{${fields.join(', ')}}` : undefined;
}
