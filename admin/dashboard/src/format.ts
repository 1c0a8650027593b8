// Numbers with their units, and names as safe text.

import { h, type Child } from './dom';

const grouped = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });

export const none = '–';

/** A whole number: 12,345. */
export function count(n: number | undefined): string {
  return n === undefined ? none : grouped.format(n);
}

/** A number with its noun: 1 server, 12 servers. */
export function amount(n: number, noun: string): string {
  return `${count(n)} ${noun}${n === 1 ? '' : 's'}`;
}

/** Two or three digits: 0.02, 1.5, 12, 1,234. */
export function digits(n: number): string {
  if (n === 0 || n >= 9.95) return count(n);
  return n >= 1 ? n.toFixed(1) : n >= 0.01 ? n.toFixed(2) : '<0.01';
}

export function perSecond(n: number | undefined): string {
  return n === undefined ? none : `${digits(n)}/s`;
}

/** Part of a whole, from 0 to 1. */
export function percent(share: number | undefined): string {
  return share === undefined ? none : `${digits(share * 100)} %`;
}

export function bytes(n: number | undefined): string {
  if (n === undefined) return none;
  let unit = 0;
  while (n >= 1023.5 && unit < 6) {
    n /= 1024;
    unit++;
  }
  return `${unit === 0 ? count(n) : n.toFixed(n < 100 ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'][unit]}`;
}

export function bytesPerSecond(n: number | undefined): string {
  return n === undefined ? none : `${bytes(n)}/s`;
}

/** A short time, such as a latency: 340 µs, 4.2 ms, 1.25 s. */
export function latency(seconds: number | undefined): string {
  if (seconds === undefined) return none;
  if (seconds === 0) return '0';
  if (seconds < 0.001) return `${Math.round(seconds * 1e6)} µs`;
  if (seconds < 1) return `${(seconds * 1e3).toFixed(seconds < 0.1 ? 1 : 0)} ms`;
  return seconds < 60 ? `${seconds.toFixed(2)} s` : duration(seconds);
}

/** A long time in its two largest units: 45 s, 3 min 12 s, 4 d 3 h. */
export function duration(seconds: number): string {
  const s = Math.max(0, Math.floor(seconds));
  const parts: [number, string][] = [
    [Math.floor(s / 86400), 'd'],
    [Math.floor(s / 3600) % 24, 'h'],
    [Math.floor(s / 60) % 60, 'min'],
    [s % 60, 's'],
  ];
  const first = parts.findIndex(([n]) => n > 0);
  if (first < 0) return '0 s';
  return parts
    .slice(first, first + 2)
    .filter(([n], i) => n > 0 || i === 0)
    .map(([n, unit]) => `${n} ${unit}`)
    .join(' ');
}

/** Time of day in UTC, as in the access log; with the date if that is another day. */
export function clock(time: string, now: number): string {
  const iso = new Date(time).toISOString();
  const day = iso.slice(0, 10);
  return (day === new Date(now).toISOString().slice(0, 10) ? '' : `${day} `) + iso.slice(11, 19);
}

/** Shows characters that are invisible or change the direction of the text as escapes. */
export function plain(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Cn}\p{Co}\p{Cs}\u2028\u2029]/gu, (c) => `\\u{${c.codePointAt(0)!.toString(16)}}`);
}

/** A name or message of unknown origin, shortened; its direction does not affect what stands beside it. */
export function text(value: string | undefined, longest = 120): Child {
  if (!value) return none;
  if (value.length <= longest && /^[ -~]+$/.test(value)) return value; // most are so, and the browser draws them faster
  const whole = plain(value);
  if (whole.length <= longest) return h('bdi', null, whole);
  return h('bdi', { title: whole.slice(0, 1000) }, `${whole.slice(0, longest)}… (${count(value.length)} characters)`);
}
