// What a person with a mouse can do on the page. clicks_test.go calls this function with the module playback.js.
({ latest, isPast }) => {
  const frame = latest()
  const isUsable = e => e.checkVisibility({ visibilityProperty: true }) && !e.matches('[aria-disabled], :disabled')
  const all = selector => [...document.querySelectorAll(selector)].filter(isUsable)
  const first = selector => all(selector)[0]
  const named = (part, words) => all(`${part} button`).find(button => button.textContent.startsWith(words))
  const has = name => document.body.classList.contains(name)

  // Returns where to click a control, at a part of its width, or null if something else is there.
  const aimAt = (control, across = 0.5) => {
    if (!control) return null
    if (control instanceof HTMLElement) control.scrollIntoView({ block: 'nearest' })
    const box = control.getBoundingClientRect()
    const [x, y] = [box.x + across * box.width, box.y + box.height / 2]
    const name = (control.getAttribute('aria-label') ?? control.textContent).slice(0, 60)
    return control.contains(document.elementFromPoint(x, y)) ? { x, y, name } : null
  }

  // A part of the page is chosen first, or the many entries of the picture would get most clicks.
  const parts = ['nav', 'header', '#picture', '#course', '#browser', 'aside', '#lesson', '#time', '#shell', '#details']
  const controls = 'button, summary, [role=button], [role=slider], [type=range], [type=checkbox]'
  const controlsOf = part => all(`${part} :is(${controls})`)
  const pick = (list, random) => list[Math.floor(random * list.length)]
  const anyControl = (a, b, c) => {
    const lists = (first('#question[open]') ? ['#question'] : parts).map(controlsOf).filter(list => list.length)
    const control = pick(pick(lists, a), b)
    return aimAt(control, control.matches('[role=slider], [type=range]') ? 0.02 + 0.96 * c : 0.5)
  }

  // Returns the control that closes what is in front of a view, or opens the view.
  const toView = tab =>
    first('#question[open] [value=yes]') ??
    first('#details .close') ??
    (has('reading') ? (first('#reveal') ?? first('#more')) : undefined) ??
    (has('projector') ? first('#projector') : undefined) ??
    (document.body.dataset.tab === tab ? undefined : first(`nav [value=${tab === 'lesson' ? 'course' : tab}]`)) ??
    (isPast() ? named('#motion', 'Back to now') : undefined)

  const { lesson } = frame
  const isBroken = frame.links.some(link => !link.held) || frame.members.some(m => m.state !== 'running' && !m.outside)

  // Returns what a person clicks who wants to get on: to the next step of a lesson, or else to a write that succeeds.
  const wayOn = () => {
    const control = toView(lesson ? 'lesson' : 'cluster')
    if (control) return aimAt(control)
    if (lesson && (lesson.done || lesson.challenge)) return aimAt(named('#lesson .exits', 'End'))
    const isLearning = first('#lesson [aria-busy]')
    if (lesson && !isLearning) return aimAt(first('#lesson :is(.go, .choice)'))
    if (frame.links.some(link => link.held)) return aimAt(first('#release')) ?? aimAt(first('#speed input'), 0.98)
    return isLearning ? null : aimAt(isBroken ? all('#tools button').at(-1) : named('#tools', 'Write a key'))
  }

  return {
    anyControl,
    wayOn,
    step: lesson && !lesson.done && !lesson.challenge ? `${lesson.name} ${lesson.step}` : '',
    hasLesson: Boolean(lesson),
    lastWrite: frame.commands.findLast(command => command.name === 'put' && command.code === 0)?.id ?? 0,
    text: ['header', 'aside', '#output'].map(part => document.querySelector(part).textContent).join('\n'),
  }
}
