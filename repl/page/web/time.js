// Times for people.

/**
 * Writes a time as the shell's `history` does, but in the browser's zone. It is rounded up to a millisecond, so that
 * the shell does not read it as a time before the write.
 * @param {string} at A time of RFC 3339.
 */
export function exactTime(at) {
  const millis = Date.parse(at) + (/\.\d{3}0*[1-9]/.test(at) ? 1 : 0)
  const east = -new Date(millis).getTimezoneOffset() * 60_000
  const offset = (east < 0 ? '-' : '+') + new Date(Math.abs(east)).toISOString().slice(11, 16)
  return new Date(millis + east).toISOString().replace('Z', east === 0 ? 'Z' : offset)
}

/** @typedef {{modified_at?: string | null, modified_by?: string | null}} Stamp */

/**
 * Says when a version was written, in the browser's zone, and by whom.
 * @param {Stamp} stamp
 */
export function stampText({ modified_at: at, modified_by: by }) {
  if (!at) return 'time not recorded'
  return exactTime(at) + (by ? ` by ${by}` : '')
}
