export function sqs<T = unknown>(env: Record<string, string>, action: string, input: object): Promise<T>;
export function sns(env: Record<string, string>, action: string, input: Record<string, string>): Promise<string>;
