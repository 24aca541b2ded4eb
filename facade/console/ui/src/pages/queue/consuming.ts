import { useCallback, useEffect, useReducer, useRef } from 'react';
import { useQueryClient } from '@tanstack/react-query';
import { ackRequest, consume, settleEach, type AckStatus } from '../../api/messages';
import type { Delivery } from '../../api/types';
import { randomID } from '../../lib/browser';

export type AckMode = 'auto' | 'hand';
export type Fate = 'held' | 'acked' | 'failed' | 'released' | 'returns';

export interface Taken extends Delivery {
  key: string;
  dead: boolean;
  group: string;
  /** Stops the run that received it. */
  run: AbortController;
  /** Milliseconds since 1970. */
  received: number;
  deadline: number;
  fate: Fate;
  /** The last attempt to settle it, if that failed. */
  failed?: { status: AckStatus; error: unknown };
}

export interface Plan {
  group: string;
  dead: boolean;
  number: number;
  interval: number;
  ackWait: number;
  mode: AckMode;
}

interface State {
  rows: Taken[];
  running: boolean;
  asking: boolean;
  got: number;
  want: number;
  /** The last poll returned nothing. */
  empty: boolean;
  next: number | null;
  error: unknown;
}

type Change = Partial<State> | ((s: State) => Partial<State>);

const idle: State = { rows: [], running: false, asking: false, got: 0, want: 0, empty: false, next: null, error: null };

const fates = { success: 'acked', fail: 'failed', release: 'released' } as const;

/** Held messages are released this many milliseconds before their visibility timeout, so that no button acts on an expired handle. */
const releaseMargin = 3000;
const pollSeconds = 1;
const largestBatch = 10;
const largestSettlement = 100;

/** batchOf is how many messages a poll asks for. Automatic mode deletes, so it takes one per interval and can be stopped in between. */
export const batchOf = (mode: AckMode, wanted: number) => (mode === 'auto' ? 1 : Math.min(wanted, largestBatch));

/** useConsuming runs a consume test: it polls until there are enough messages. */
export function useConsuming(project: string, queue: string) {
  const client = useQueryClient();
  const [state, change] = useReducer((s: State, c: Change): State => ({ ...s, ...(typeof c === 'function' ? c(s) : c) }), idle);
  const stopper = useRef<AbortController | null>(null);
  // Messages that are in flight and for which no request is under way.
  const held = useRef(new Map<string, Taken>());

  const stopPolling = useCallback(() => {
    stopper.current?.abort();
    stopper.current = null;
    change({ running: false, asking: false, next: null });
  }, []);

  // The rows of one call are from one group and source. A new test starts only when none is held.
  const settleAll = useCallback(
    async (wanted: Taken[], status: AckStatus, delay?: number) => {
      const rows = wanted.filter((row) => held.current.delete(row.key));
      if (rows.length === 0) return;
      if (status === 'release' && rows.some((row) => row.run === stopper.current)) stopPolling(); // the next poll would receive them again
      const settleBatch = async (batch: Taken[]) => {
        const request = ackRequest(queue, batch[0]!.group, batch[0]!.dead, batch.map((row) => row.handler), status, delay);
        // Browsers limit the bytes of requests that outlive their page, so only a single batch uses that.
        const keepalive = batch[0] === rows[0];
        const errors = await settleEach(project, request, { keepalive }).catch((error: unknown) => batch.map(() => error));
        const outcomes = new Map<string, Partial<Taken>>();
        for (const [i, row] of batch.entries()) {
          const error = errors[i];
          const stillHeld = error !== undefined && Date.now() < row.deadline;
          if (stillHeld) held.current.set(row.key, row);
          outcomes.set(row.key, error === undefined ? { fate: fates[status], failed: undefined } : { fate: stillHeld ? 'held' : 'returns', failed: { status, error } });
        }
        change((s) => ({ rows: s.rows.map((row) => (outcomes.has(row.key) ? { ...row, ...outcomes.get(row.key) } : row)) }));
      };
      const batches = Array.from({ length: Math.ceil(rows.length / largestSettlement) }, (_, i) => rows.slice(i * largestSettlement, (i + 1) * largestSettlement));
      await Promise.all(batches.map(settleBatch));
      void client.invalidateQueries({ queryKey: ['groups', project, queue] });
    },
    [project, queue, client, stopPolling],
  );

  const settle = useCallback((row: Taken, status: AckStatus) => settleAll([row], status), [settleAll]);

  const start = useCallback(
    async (plan: Plan) => {
      stopPolling();
      const stopping = new AbortController();
      stopper.current = stopping;
      change({ running: true, got: 0, want: plan.number, empty: false, error: null });
      try {
        for (let got = 0; got < plan.number && !stopping.signal.aborted; ) {
          change({ asking: true, next: null });
          const asked = Date.now();
          // A poll is never aborted: a message that is already on its way would stay in flight until it times out.
          const found = await consume(project, queue, { group: plan.group, dead: plan.dead, most: batchOf(plan.mode, plan.number - got), wait: pollSeconds, ackWait: plan.ackWait });
          // The service counts from before the message was taken.
          const rows = found.map((d): Taken => ({ ...d, key: randomID(), dead: plan.dead, group: plan.group, run: stopping, received: Date.now(), deadline: Date.now() + plan.ackWait * 1000 - releaseMargin, fate: 'held' }));
          for (const row of rows) held.current.set(row.key, row);
          if (stopping.signal.aborted) {
            await settleAll(rows, 'release');
            break;
          }
          got += rows.length;
          change((s) => ({ rows: [...rows.toReversed(), ...s.rows], got, empty: rows.length === 0, asking: false }));
          if (plan.mode === 'auto') await settleAll(rows, 'success');
          if (got >= plan.number) break;
          const next = asked + plan.interval * 1000;
          if (plan.mode === 'auto' || rows.length === 0) {
            change({ next });
            await pause(next - Date.now(), stopping.signal);
          }
        }
      } catch (error) {
        if (!stopping.signal.aborted) change({ error });
      }
      if (!stopping.signal.aborted) stopPolling();
    },
    [project, queue, settleAll, stopPolling],
  );

  const stop = useCallback((delay?: number) => {
    stopPolling();
    void settleAll([...held.current.values()], 'release', delay);
  }, [stopPolling, settleAll]);
  useEffect(() => {
    // The delay keeps the page's last poll from receiving a released message again.
    const leave = () => stop(pollSeconds + 1);
    addEventListener('pagehide', leave);
    return () => {
      removeEventListener('pagehide', leave);
      stop();
    };
  }, [stop]);

  const lapse = useCallback((now: number) => {
    void settleAll([...held.current.values()].filter((row) => row.deadline <= now), 'release');
  }, [settleAll]);

  return { ...state, start, stop, settle, lapse, clear: () => change((s) => ({ rows: s.rows.filter((r) => r.fate === 'held'), error: null })) };
}

function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((done) => {
    const timer = setTimeout(done, Math.max(0, ms));
    signal.addEventListener('abort', () => (clearTimeout(timer), done()), { once: true });
  });
}
