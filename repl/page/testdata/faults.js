// Returns what is wrong with the page as it is drawn now. course_test.go calls it at each step of each lesson,
// with the module playback.js.
({ latest }) => {
  const { lesson } = latest(), faults = [], isPhone = innerWidth < 1000
  const all = selector => [...document.querySelectorAll(selector)].filter(e => e.checkVisibility())
  const boxOf = element => element.getBoundingClientRect()
  const isInside = (a, b) => a.left >= b.left - 1 && a.right <= b.right + 1 && a.top >= b.top - 1 && a.bottom <= b.bottom + 1
  const overlap = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1
  const screen = new DOMRect(0, 0, innerWidth, innerHeight), picture = boxOf(document.querySelector('#picture'))

  // The box of a line is higher than its letters.
  const lettersOf = element => {
    const { x, y, width, height } = boxOf(element)
    return new DOMRect(x, y + height * 0.15, width, height * 0.7)
  }
  const labels = all('#picture text').filter(e => e.textContent.trim())
  for (const [i, label] of labels.entries()) {
    const letters = lettersOf(label), name = `"${label.textContent}"`
    const other = labels.slice(i + 1).find(e => overlap(letters, lettersOf(e)))
    const cover = all('#messages .box').find(e => e.parentNode !== label.parentNode && overlap(letters, boxOf(e)))
    const pixels = label.getAttribute('font-size') * label.getScreenCTM().a
    if (other) faults.push(`${name} overlaps "${other.textContent}"`)
    if (cover) faults.push(`a message covers ${name}`)
    if (!isInside(letters, picture) || !isInside(letters, screen)) faults.push(`${name} is out of view`)
    if (pixels < 11.9) faults.push(`${name} is only ${pixels.toFixed(1)} pixels high`)
  }

  const isUncovered = element => {
    const { x, y, width, height } = element.getClientRects()[0]
    return element.contains(document.elementFromPoint(x + width / 2, y + height / 2))
  }
  const sentence = document.querySelector('#sentence')
  if (sentence.scrollWidth > sentence.clientWidth) faults.push(`the headline "${sentence.textContent}" is cut off`)
  if (!all('[data-member]').every(isUncovered)) faults.push('a node is covered')
  const neighbors = all(isPhone ? 'header, #panel' : 'header, aside, #time, #shell')
  if (neighbors.some(e => overlap(picture, boxOf(e)))) faults.push('the picture overlaps another part of the page')
  if (!lesson) return faults

  for (const { words, members, key, term, last } of lesson.scene?.marks ?? []) {
    const hasKey = entry => entry.put?.key === key || entry.details?.some(d => d.startsWith(`put ${key} `))
    const matches = (member, entry) => (!members.length || members.includes(member.name)) &&
      (!key || hasKey(entry)) && (!term || entry.term === term) && (!last || entry.index === member.last)
    const drawn = latest().members.flatMap(m => m.log.filter(e => matches(m, e))
      .map(e => document.querySelector(`[data-log=${m.name}] .marked[data-index="${e.index}"]`)))
    const ends = latest().members.map(m => `${m.name} ends with ${m.log.slice(-4).map(e => e.text)}`).join('; ')
    if (!drawn.length && !lesson.challenge) faults.push(`no log has an entry for the mark "${words}" (${ends})`)
    if (!drawn.every(e => e && isInside(boxOf(e), picture) && isUncovered(e))) faults.push(`an entry for "${words}" is not in view`)
    if (words && !all('#lesson mark').some(e => e.textContent === words)) faults.push(`"${words}" is not marked in the text`)
  }
  const isHidden = lesson.scene?.hide.includes('commit'), drawn = document.querySelector('#picture').textContent
  for (const field of ['currentTerm', 'votedFor', 'commitIndex', 'matchIndex', 'nextIndex']) {
    const isSpokenOf = `${lesson.explanation} ${lesson.text}`.includes(field) && !(isHidden && field === 'commitIndex')
    if (isSpokenOf && !drawn.includes(field)) faults.push(`the step speaks of ${field}, which is not drawn`)
  }
  const told = [sentence, ...all('.flag, .marked, #messages')].map(e => e.textContent).join()
  if (isHidden && /commit|applied/.test(told)) faults.push('the picture gives the prediction away')

  // On a phone the lesson scrolls below the picture.
  const text = document.querySelector('#lesson .text')
  if (!isPhone && text.scrollHeight > text.clientHeight + 1) faults.push(`the text is ${text.scrollHeight - text.clientHeight} pixels too long`)
  if (!isPhone && !all('#lesson button').every(isUncovered)) faults.push('a button of the lesson is out of view')
  if (isPhone && boxOf(all('#panel')[0]).height < Math.min(200, 0.27 * innerHeight)) faults.push('the lesson has too little room')
  return faults
}
