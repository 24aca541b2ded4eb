// Snippets for AWS clients. Credentials and the region come from the environment.
import { shellQuote } from './code';

/** awsCLI writes one AWS CLI command. */
export function awsCLI(endpoint: string, command: string, options: Record<string, string>): string {
  return [`aws ${command}`, ...Object.entries({ 'endpoint-url': endpoint, ...options }).map(([name, value]) => `  --${name} ${shellQuote(value)}`)].join(' \\\n');
}

const ordering = (fifo: boolean): Record<string, string> => (fifo ? { 'message-group-id': 'group-1', 'message-deduplication-id': 'message-1' } : {});

/** snsCLI publishes a message with the AWS CLI. */
export function snsCLI(endpoint: string, arn: string, fifo: boolean): string {
  return awsCLI(endpoint, 'sns publish', { 'topic-arn': arn, message: 'hello', ...ordering(fifo) });
}

/** boto3 writes a Python program that has a client in a variable named after the service. */
const boto3 = (endpoint: string, service: 'sqs' | 'sns', code: string) => `import boto3\n\n${service} = boto3.client("${service}", endpoint_url=${JSON.stringify(endpoint)})\n${code}\n`;

const orderingArguments = (fifo: boolean) => (fifo ? ', MessageGroupId="group-1", MessageDeduplicationId="message-1"' : '');

export const snsBoto3 = (endpoint: string, arn: string, fifo: boolean) => boto3(endpoint, 'sns', `sns.publish(TopicArn=${JSON.stringify(arn)}, Message="hello"${orderingArguments(fifo)})`);

/** sqsCLI sends, receives and deletes a message with the AWS CLI. A message that is not deleted would leave the queue stuck. */
export function sqsCLI(url: string, fifo: boolean): string {
  const command = (name: string, options: Record<string, string>) => awsCLI(new URL(url).origin, `sqs ${name}`, { 'queue-url': url, ...options });
  return `${command('send-message', { 'message-body': 'hello', ...ordering(fifo) })}

handle=$(${command('receive-message', { 'wait-time-seconds': '5', query: 'Messages[0].ReceiptHandle', output: 'text' })})

${command('delete-message', {})} \\
  --receipt-handle="$handle"`;
}

/** receiveLoop receives and deletes the messages of the queue in the variable url. */
export const receiveLoop = `for message in sqs.receive_message(QueueUrl=url, WaitTimeSeconds=5).get("Messages", []):
    print(message["Body"])
    sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])`;

/** sqsBoto3 sends, receives and deletes a message with boto3. */
export function sqsBoto3(url: string, fifo: boolean): string {
  return boto3(new URL(url).origin, 'sqs', `url = ${JSON.stringify(url)}\n\nsqs.send_message(QueueUrl=url, MessageBody="hello"${orderingArguments(fifo)})\n${receiveLoop}`);
}

export function createBoto3(endpoint: string, name: string, attributes: Record<string, string> = {}): string {
  return boto3(endpoint, 'sqs', `url = sqs.create_queue(QueueName=${JSON.stringify(name)}${Object.keys(attributes).length > 0 ? `, Attributes=${JSON.stringify(attributes)}` : ''})["QueueUrl"]`);
}
