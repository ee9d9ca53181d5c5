// Gets the tab's module link.js, and returns what is wrong with it, '' for nothing. tab_test.go calls it.
({ formatLink, parseLink }) => {
  const written = {
    'run=put a 1; why': ['put a 1; why'],
    'run=put+a+1%2B1': ['put a 1+1'],
    'run=put%20a%201+1': ['put a 1+1'],
    'run=drop n1 n2 30%&x=%E9': ['drop n1 n2 30%&x=\ufffd'],
    'run=get a%0D%0A%0Aget b&run=get c': ['get a', 'get b', 'get c'],
    'section-2': [],
  }
  for (const [fragment, want] of Object.entries(written)) {
    const got = parseLink(fragment).lines.map(line => line.command)
    if (JSON.stringify(got) !== JSON.stringify(want)) return `#${fragment} runs ${JSON.stringify(got)}`
  }

  let seed = 40
  const random = n => (seed = (seed * 48271) % 2147483647) % n
  const pieces = ['a', ' ', '+', '&', '%', '%20', '#', '=', '&run=', '&lesson=', "'", '"', ')', '.', '\\', 'é', '🙂', '\t']
  const text = () => Array.from({ length: 1 + random(8) }, () => pieces[random(pieces.length)]).join('').trim() || 'a'
  for (let i = 0; i < 2000; i++) {
    const lines = Array.from({ length: random(4) }, () => ({ command: text(), waits: random(2) === 0 }))
    const scenario = { lesson: random(2) ? `${text()}\n${text()}` : '', lines }
    const link = new URL(`https://example.com/#${formatLink(scenario)}`)
    const got = JSON.stringify(parseLink(link.hash.slice(1)))
    if (got !== JSON.stringify(scenario)) return `${JSON.stringify(scenario)} comes back as ${got}`
  }
  return ''
}
