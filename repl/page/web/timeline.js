// @ts-nocheck
// Who led, and how many writes there were. The person can drag it back to see an earlier moment again.
import { $, byIndex, make, set, say, list, colorOf, grouped } from './dom.js'
import { delay, isPast, moment, now, oldest, show, isPlaying, writesSince } from './playback.js'

const svg = $('#timeline')
const writes = svg.appendChild(make('path')), bars = svg.appendChild(make('g')), cursor = svg.appendChild(make('path', { class: 'cursor' }))
const longest = 120_000 // ms that are shown
const floor = 28, height = 24 // px: where the bars begin, and their height

let span = 10_000 // ms that are shown now

// drawTimeline draws everything late by the same time, so that a gap is as long as it was.
export function drawTimeline({ leaders }) {
  const width = svg.clientWidth, end = now() - delay
  if (!svg.dragged) span = Math.min(longest, Math.max(10_000, end - Math.min(oldest(), leaders[0]?.from ?? end)))
  const x = time => Math.max(0, Math.min(width, width - (end - time) / span * width))
  const points = writesSince(end - span).filter(([time]) => time <= end), peak = Math.max(...points.map(p => p[1]), 0)
  say($('#past small'), `last ${Math.round(span / 1000)} s${peak >= 1 ? `, up to ${grouped(peak)} writes/s` : ''}`)
  const base = floor - 4, y = n => base - n / Math.max(peak, 10) * (base - 4)
  const line = points.map(([time, n]) => `L${x(time).toFixed(1)} ${y(n).toFixed(1)}`).join('')
  set(writes, { d: points.length ? `M${x(points[0][0])} ${base}${line}L${x(points.at(-1)[0])} ${base}Z` : 'M0 0' })
  const createBar = () => make('g', {}, make('rect'), make('text'), make('title'))
  list(bars, intervals(leaders, end - span, end), byIndex, createBar, (g, i) => {
    const left = x(i.from), wide = Math.max(1, x(i.to) - left - 2)
    const full = i.member ? `${i.member}, term ${i.term}` : 'no leader'
    set(g, { class: i.member ? '' : 'gap', ...colorOf(i.term) })
    set(g.children[0], { x: left, y: floor, width: wide, height, rx: 3 })
    set(g.children[1], { x: left + 7, y: floor + height / 2 })
    say(g.children[1], wide > full.length * 7.5 + 10 ? full : i.member && wide > i.member.length * 8 + 18 ? i.member : '')
    say(g.children[2], `${full}, ${((i.to - i.from) / 1000).toFixed(1)} s`)
  })
  const at = x(moment() - delay)
  set(cursor, { d: `M${at} ${floor - 6}v${height + 12}m-5 0h10m-5 ${-height - 12}m-5 0h10` })
  const [min, value, max] = [oldest(), moment(), now()].map(ms => Math.round(ms / 1000))
  set(svg, { class: isPast() ? 'past' : '', 'aria-valuemin': min, 'aria-valuenow': value, 'aria-valuemax': max })
  set(svg, { 'aria-valuetext': isPast() ? new Date(moment()).toLocaleTimeString() : 'now' })
  $('#replay').hidden = !isPast()
  say($('#replay span'), `${((now() - moment()) / 1000).toFixed(1)} s ago`)
  say($('#play'), isPlaying() ? 'Pause' : 'Play')
}

// intervals returns who led from when to when, and the gaps between.
function intervals(leaders, begin, end) {
  const all = []
  let covered = begin
  for (const [i, { member, term, from, to }] of leaders.entries()) {
    const stop = Math.min(to || end, end)
    if (stop <= begin || from >= end) continue
    if (from > covered && i > 0) all.push({ from: covered, to: from })
    all.push({ member, term, from: Math.max(from, begin), to: stop })
    covered = Math.max(covered, stop)
  }
  if (covered < end && leaders[0]?.from < end) all.push({ from: covered, to: end })
  return all
}

const choose = event => show(now() - (1 - (event.clientX - svg.getBoundingClientRect().x) / svg.clientWidth) * span)
svg.addEventListener('pointerdown', event => {
  svg.setPointerCapture(event.pointerId)
  svg.dragged = true
  choose(event)
})
svg.addEventListener('pointermove', event => { if (svg.dragged) choose(event) })
for (const end of ['pointerup', 'pointercancel']) svg.addEventListener(end, () => { svg.dragged = false })
svg.addEventListener('keydown', event => {
  const step = { ArrowLeft: -200, ArrowRight: 200, PageUp: -5000, PageDown: 5000, Home: -Infinity, End: Infinity }[event.key]
  if (event.key === ' ') show(moment(), !isPlaying())
  else if (step) show(moment() + step)
  else return
  event.preventDefault()
})
$('#play').addEventListener('click', () => show(moment(), !isPlaying()))
$('#now').addEventListener('click', () => show(Infinity))
