// @ts-nocheck
// The ring: members, the links between them, and the messages on their way.
import { $, make, set, say, list, colorOf } from './dom.js'
import { nextOf } from './motion.js'
import { createMarks, silenceOf, updateMarks } from './marks.js'

const svg = $('#ring')
const [links, messages, members, held] = ['links', 'messages', 'members', 'held'].map(id => svg.appendChild(make('g', { id })))
const stillness = matchMedia('(prefers-reduced-motion: reduce)')

let places = new Map() // member to {x, y} and where its word stands: above or below, and how far aside
let radius = 0 // of a member
let shape = '' // what the places were computed for

// arrange puts the members on an ellipse that fills the room there is, with space for the word beside each.
function arrange(names) {
  const { clientWidth: width, clientHeight: height } = svg
  if (shape === (shape = [width, height, ...names].join())) return
  const count = names.length, smaller = Math.min(width, height)
  radius = Math.max(23, Math.min(62, smaller * (count > 7 ? 0.085 : count > 5 ? 0.095 : count > 3 ? 0.105 : 0.13)))
  svg.style.setProperty('--radius', `${radius}px`)
  const angles = names.map((_, i) => 2 * Math.PI * i / count - (count === 2 ? Math.PI : Math.PI / 2))
  const fit = (values, room, limit) => {
    const low = Math.min(...values), high = Math.max(...values)
    const scale = high - low > 0.01 ? Math.min(limit, room / (high - low)) : 0
    return { scale, at: v => (v - (low + high) / 2) * scale }
  }
  const y = fit(angles.map(Math.sin), height - 2 * radius - 68, Infinity)
  const x = fit(angles.map(Math.cos), width - 2 * radius - 44, count === 2 ? 240 : Math.max(y.scale * 1.35, 150)) // flat if the room is low
  places = new Map(names.map((name, i) => {
    const cos = Math.cos(angles[i]), sin = Math.sin(angles[i]), isAtSide = count > 3 && Math.abs(sin) < 0.6
    const aside = isAtSide ? Math.sign(cos) * radius * 0.45 : 0 // clear of the links
    return [name, { x: width / 2 + x.at(cos), y: height / 2 + y.at(sin), above: sin < -0.5, aside }]
  }))
}

// isCrowded reports whether the words of so many members would overlap.
const isCrowded = count => radius < 40 && places.size >= count

const between = (a, b, part) => ({ x: a.x + (b.x - a.x) * part, y: a.y + (b.y - a.y) * part })

// ends returns where a link begins and ends, outside the circles. Aside keeps the two directions apart.
function ends(from, to, aside = 0) {
  const a = places.get(from), b = places.get(to), length = Math.hypot(b.x - a.x, b.y - a.y) || 1
  const x = (b.x - a.x) / length, y = (b.y - a.y) / length, gap = radius + 7
  return [
    { x: a.x + x * gap - y * aside, y: a.y + y * gap + x * aside },
    { x: b.x - x * gap - y * aside, y: b.y - y * gap + x * aside },
  ]
}

export function drawRing(frame) {
  const names = frame.members.map(m => m.name)
  arrange(names)
  const leader = frame.members.find(m => m.role === 'leader' && m.state === 'running' && m.reachable)
  const pairs = names.flatMap((a, i) => names.slice(i + 1).map(b => b === leader?.name ? [b, a] : [a, b]))
    .filter(([a, b]) => !frame.status_only || a === leader?.name && frame.members.find(m => m.name === b).reachable) // no others are known
  list(links, pairs, pair => pair.toSorted().join(' '), createLink, (g, pair) => updateLink(g, pair, frame, leader))
  list(members, frame.members, m => m.name, createMember, (g, m) => updateMember(g, m, frame))
  const waiting = Map.groupBy(frame.held.filter(isBetweenMembers), m => `${m.from} ${m.to}`)
  list(held, [...waiting].reverse(), ([link]) => link, createHeld, (g, [link, all]) => updateHeld(g, link, all, nextOf(frame)))
  if (!svg.querySelector('[tabindex="0"]')) set(members.firstChild, { tabindex: 0 })
}

const isBetweenMembers = m => places.has(m.from) && places.has(m.to)

// roleOf returns the word for what a member does, and how it is drawn. Only from a majority can it be cut off.
function roleOf(member, { quorum: { reachable, needed }, status_only: statusOnly }) {
  if (member.state !== 'running') return [member.state === 'silent' ? 'no answer' : member.state, 'down']
  if (!member.reachable && reachable >= needed) return [(member.role === 'leader' ? 'old leader, ' : '') + (member.absence || member.role), 'separate']
  if (statusOnly && !member.commit) return ['answers', 'unknown'] // but does not tell this user its status
  return [member.role === 'unknown' ? 'no leader' : member.role, member.role]
}

const createMember = () => make('g', { role: 'button', tabindex: -1 },
  make('circle', { class: 'halo' }), make('circle', { class: 'body' }),
  make('text', { class: 'name' }), make('text', { class: 'term' }), make('text', { class: 'role' }), ...createMarks())

function updateMember(g, member, frame) {
  const { x, y, above, aside } = places.get(member.name), [word, look] = roleOf(member, frame)
  const [halo, body, name, term, role, ...marks] = g.children
  set(g, { class: `member ${look}`, transform: `translate(${x} ${y})`, 'data-member': member.name, ...colorOf(member.term) })
  set(g, { 'aria-label': [member.name, word, `term ${member.term}`, ...updateMarks(marks, member, radius)].filter(Boolean).join(', ') })
  set(halo, { r: radius + 5 })
  set(body, { r: radius })
  name.style.setProperty('--length', member.name.length)
  set(name, { y: -radius * 0.16 })
  set(term, { y: radius * 0.36 })
  set(role, { x: aside, y: (above ? -1 : 1) * (radius + 23) })
  say(name, member.name)
  say(term, member.term ? `term ${member.term}` : '')
  const silence = !isCrowded(4) && word === 'follower' && silenceOf(member)
  say(role, isCrowded(6) && look !== 'leader' || isCrowded(5) && word === 'follower' ? '' : silence || word)
}

const createLink = () => make('g', { role: 'button', tabindex: -1 },
  make('line', { class: 'target' }), make('line', { class: 'line' }), make('path', { class: 'cross' }), make('text'))

const rate = bits => bits < 1e6 ? `${Math.round(bits / 1e3)} kbit/s` : `${Math.round(bits / 1e5) / 10} Mbit/s`

function updateLink(g, [a, b], frame, leader) {
  const fault = (from, to) => frame.links.find(l => l.from === from && l.to === to) ?? {}
  const there = fault(a, b), back = fault(b, a)
  const running = [a, b].every(name => frame.members.find(m => m.name === name).state === 'running')
  const used = running && a === leader?.name, cut = there.cut || back.cut, both = there.cut && back.cut
  const delay = Math.max(there.delay_ms ?? 0, back.delay_ms ?? 0), loss = Math.max(there.loss ?? 0, back.loss ?? 0)
  const rates = [there.bits_per_second, back.bits_per_second].filter(Boolean)
  const oneWay = there.cut ? `cut ${a} → ${b}` : `cut ${b} → ${a}`
  const notes = [cut && !both && oneWay, delay && `${delay} ms`, rates.length && rate(Math.min(...rates)), loss && `${loss} % lost`]
    .filter(Boolean).join(', ')
  const state = both ? 'cut' : notes || (there.held || back.held ? 'held' : 'connected')
  const [p, q] = ends(a, b), { x, y } = between(p, q, 0.5), size = radius > 40 ? 7 : 5
  const kind = both ? 'cut' : notes ? 'slow' : used && frame.busy ? 'stream' : used ? 'used' : ''
  set(g, { class: `link ${kind}`, 'data-link': `${a} ${b}`, 'aria-label': `Link ${a} to ${b}, ${state}`, ...colorOf(leader?.term) })
  for (const line of [g.children[0], g.children[1]]) set(line, { x1: p.x, y1: p.y, x2: q.x, y2: q.y })
  set(g.children[2], { d: `M${x} ${y}` + (both ? `m-${size}-${size}l${2 * size} ${2 * size}m0-${2 * size}l-${2 * size} ${2 * size}` : '') })
  set(g.children[3], { x, y })
  say(g.children[3], both ? '' : notes)
}

// wordFor returns what is written on a message, '' if its shape says enough.
function wordFor(m) {
  if (m.kind === 'pre-vote' && isCrowded(5)) return ''
  if (m.response) return m.kind === 'vote' || m.kind === 'pre-vote' ? (m.granted ? 'yes' : 'no') : ''
  return { vote: 'vote?', 'pre-vote': 'pre-vote?', snapshot: 'snapshot', 'timeout-now': 'lead now' }[m.kind] ?? ''
}

function box(width, height, attributes) {
  return make('rect', { x: -width / 2, y: -height / 2, width, height, rx: Math.min(height / 2, 5), ...attributes })
}

function createMessage(m) {
  const word = wordFor(m), g = make('g', colorOf(m.term), make('path', { class: 'target', d: 'M-16-16h32v32h-32z' }))
  g.message = m
  if (word) g.append(box(word.length * 7.5 + 14, 23, { class: m.kind === 'pre-vote' ? 'response' : '' }), make('text', {}, word))
  else if (m.entries > 1) g.append(box(26, 20), make('text', {}, m.entries > 99 ? '99+' : m.entries))
  else if (m.entries) g.append(box(15, 15))
  else if (m.response) g.append(box(10, 10, { class: 'response' }))
  else g.append(make('circle', { r: 3.5 }))
  return g
}

// drawMessages shows messages where they are at a time.
export function drawMessages(all, time) {
  list(messages, all.filter(isBetweenMembers), m => m.id, createMessage, (g, m) => {
    const passed = stillness.matches ? 0.5 : (time - m.sent) / (m.arrives - m.sent)
    const eased = passed * passed * (3 - 2 * passed), [p, q] = ends(m.from, m.to, 9)
    const { x, y } = between(p, q, Math.min(eased, m.reach))
    set(g, { transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})`, opacity: eased > m.reach ? (1 - eased) / (1 - m.reach) : 1 })
  })
}

// onMessage passes a message that is clicked, and its element. It may have moved on by the time the button is released.
export function onMessage(show) {
  let pressed
  svg.addEventListener('pointerdown', event => { pressed = event.target.closest('#messages > g') })
  svg.addEventListener('click', () => { if (pressed) show(pressed.isConnected ? pressed : svg, pressed.message) })
}

const createHeld = () => make('g', { role: 'button', tabindex: -1, class: 'held' }, make('rect'), make('text'))

// updateHeld shows how many messages wait on a link or, on the link of the next one, what that is.
function updateHeld(g, link, all, next) {
  const m = all[0], isNext = m === next
  const kind = m.response ? 'response' : m.entries > 1 ? `${m.entries} entries` : m.entries ? `entry ${m.index}` : m.kind
  const [p, q] = ends(m.from, m.to, 12), { x, y } = between(p, q, 0.32), room = Math.hypot(q.x - p.x, q.y - p.y)
  const words = wordFor(m) || kind, isShort = words.length * 12 > room
  const text = isNext && !isShort ? words : String(all.length), width = text.length * 7.5 + 14
  set(g, { class: isNext ? 'held next' : 'held', transform: `translate(${x} ${y})`, 'data-held': link })
  set(g, { 'aria-label': `${all.length} held from ${m.from} to ${m.to}, first: ${m.text}` })
  set(g.firstChild, { x: -width / 2, y: -11, width, height: 22, rx: 5 })
  say(g.lastChild, text)
}

// The ring is one stop for the Tab key. Left and right go from member to member, up and down through the links
// and held messages of the member.
svg.addEventListener('keydown', event => {
  const step = { ArrowRight: 1, ArrowLeft: -1, ArrowDown: 1, ArrowUp: -1 }[event.key], here = event.target
  if (!step || here === svg) return
  event.preventDefault()
  const name = here.dataset.member ?? here.dataset.around, ofMember = [...svg.querySelectorAll('[data-link], [data-held]')]
    .filter(e => (e.dataset.link ?? e.dataset.held).split(' ').includes(name))
  const member = [...members.children].find(e => e.dataset.member === name) ?? members.firstChild
  const stops = /Left|Right/.test(event.key) ? [...members.children] : [member, ...ofMember]
  const from = /Left|Right/.test(event.key) ? member : here
  const next = stops[(stops.indexOf(from) + step + stops.length) % stops.length]
  for (const e of svg.querySelectorAll('[tabindex="0"]')) set(e, { tabindex: -1 })
  set(next, { tabindex: 0, 'data-around': next.dataset.member ? undefined : name })
  next.focus()
})

// onSlice lets the person draw a line through links. preview gets the command while the line is drawn, and run when
// it is finished; a line through no link, or Escape, gives ''.
export function onSlice(preview, run) {
  let start, line, command = ''
  const point = event => {
    const { x, y } = svg.getBoundingClientRect()
    return { x: event.clientX - x, y: event.clientY - y }
  }
  const end = finished => {
    if (!start) return
    line?.remove()
    for (const link of links.children) link.classList.remove('sliced')
    const result = finished ? command : ''
    start = line = undefined
    command = ''
    if (result) run(result)
    else preview('')
  }
  svg.addEventListener('pointerdown', event => {
    if (event.target !== svg || !event.isPrimary || svg.classList.contains('fixed')) return
    start = point(event)
    svg.setPointerCapture(event.pointerId)
  })
  svg.addEventListener('pointermove', event => {
    if (!start) return
    const stop = point(event)
    line ??= svg.appendChild(make('line', { id: 'slice' }))
    set(line, { x1: start.x, y1: start.y, x2: stop.x, y2: stop.y })
    const crossed = [...links.children].filter(link => crosses(start, stop, link.dataset.link.split(' ')))
    for (const link of links.children) link.classList.toggle('sliced', crossed.includes(link))
    command = commandFor(start, stop, crossed.map(link => link.dataset.link))
    preview(command)
  })
  svg.addEventListener('pointerup', () => end(true))
  svg.addEventListener('pointercancel', () => end(false))
  addEventListener('keydown', event => { if (event.key === 'Escape') end(false) })
}

// isLeft reports on which side of the line from a to b a point is.
const isLeft = (a, b, point) => (b.x - a.x) * (point.y - a.y) - (b.y - a.y) * (point.x - a.x) > 0

function crosses(start, stop, pair) {
  const [a, b] = pair.map(name => places.get(name))
  return isLeft(start, stop, a) !== isLeft(start, stop, b) && isLeft(a, b, start) !== isLeft(a, b, stop)
}

// commandFor returns a partition if the line separates all members on one side from all on the other.
function commandFor(start, stop, crossed) {
  const names = [...places.keys()]
  const left = names.filter(n => isLeft(start, stop, places.get(n))), right = names.filter(n => !left.includes(n))
  const isPartition = crossed.length > 0 && crossed.length === left.length * right.length
  if (isPartition) return `partition ${left.join(' ')} | ${right.join(' ')}`
  return crossed.map(pair => `cut ${pair}`).join('; ')
}
