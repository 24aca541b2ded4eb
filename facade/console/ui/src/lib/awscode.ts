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

/** sqsCLI sends and receives a message with the AWS CLI. */
export function sqsCLI(url: string, fifo: boolean): string {
  const { origin } = new URL(url);
  return [
    awsCLI(origin, 'sqs send-message', { 'queue-url': url, 'message-body': 'hello', ...ordering(fifo) }),
    awsCLI(origin, 'sqs receive-message', { 'queue-url': url }),
  ].join('\n\n');
}

/** sqsBoto3 sends, receives and deletes a message with boto3. */
export function sqsBoto3(url: string, fifo: boolean): string {
  return `import boto3

sqs = boto3.client("sqs", endpoint_url=${JSON.stringify(new URL(url).origin)})
url = ${JSON.stringify(url)}

sqs.send_message(QueueUrl=url, MessageBody="hello"${fifo ? ', MessageGroupId="group-1", MessageDeduplicationId="message-1"' : ''})
for message in sqs.receive_message(QueueUrl=url, WaitTimeSeconds=5).get("Messages", []):
    print(message["Body"])
    sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
`;
}
