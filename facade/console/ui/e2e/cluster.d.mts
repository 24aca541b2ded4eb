export interface Nodes {
  env: Record<string, string>;
  gate: { url: string };
  kill: (index: number) => Promise<void>;
  stop: () => Promise<void>;
}

export function cluster(): Promise<Nodes>;
