// Gets the tab's module link.js, and returns what is wrong with it, '' for nothing. tab_test.go calls it.
({ formatLink, parseLink }) => {
  const written = {
    'run=put a 1; why': ['put a 1; why'],
    'run=put+a+1%2B1': ['put a 1+1'],
    'run=put%20a%201+1': ['put a 1+1'],
    'run=drop n1 n2 30%&x=%E9': ['drop n1 n2 30%&x=\ufffd'],
    'run=get a%0D%0A%0Aget b&run=get c': ['get a', 'get b', 'get c'],
    'run=put a 1&step=3&utm_source=x.': ['put a 1&step=3&utm_source=x.'],
    'section-2': [],
  }
  for (const [fragment, want] of Object.entries(written)) {
    const got = parseLink(fragment).lines.map(line => line.command)
    if (JSON.stringify(got) !== JSON.stringify(want)) return `#${fragment} runs ${JSON.stringify(got)}`
  }

  const lessons = {
    'lesson=2.5': ['2.5', 0],
    'lesson=2.5.': ['2.5', 0],
    'lesson=split-brain),': ['split-brain', 0],
    'lesson=2.5&utm_source=x': ['2.5', 0],
    'lesson=2.5?utm_source=x': ['2.5', 0],
    'lesson=2.5&step=3': ['2.5', 3],
    'lesson=2.5&step=3.': ['2.5', 3],
    'lesson=2.5&amp;step=3': ['2.5', 3],
    'lesson=2.5&utm_source=x&step=12&run=why': ['2.5', 12],
    'lesson=2.5&step=': ['2.5', 0],
    'lesson=2.5&run=put a 1&step=3': ['2.5', 0],
    'lesson=%23 Mine%0Aput a 1&step=3.': ['# Mine\nput a 1&step=3.', 0],
    'lesson=leader&step=3%0Aleader': ['leader&step=3\nleader', 0],
  }
  for (const [fragment, want] of Object.entries(lessons)) {
    const { lesson, step } = parseLink(fragment)
    if (lesson !== want[0] || step !== want[1]) return `#${fragment} starts ${JSON.stringify(lesson)} at step ${step}`
  }

  let seed = 40
  const random = n => (seed = (seed * 48271) % 2147483647) % n
  const pieces = ['a', ' ', '+', '&', '%', '%20', '#', '=', '&run=', '&lesson=', '&step=2', "'", '"', ')', '.', '\\', 'é', '🙂', '\t']
  const text = () => Array.from({ length: 1 + random(8) }, () => pieces[random(pieces.length)]).join('').trim() || 'a'
  for (let i = 0; i < 2000; i++) {
    const lines = Array.from({ length: random(4) }, () => ({ command: text(), waits: random(2) === 0 }))
    const lesson = ['', '2.5', `${text()}\n${text()}`][random(3)]
    const scenario = { lesson, step: lesson === '2.5' ? random(3) : 0, lines }
    const link = new URL(`https://example.com/#${formatLink(scenario)}`)
    const got = JSON.stringify(parseLink(link.hash.slice(1)))
    if (got !== JSON.stringify(scenario)) return `${JSON.stringify(scenario)} comes back as ${got}`
  }
  return ''
}
