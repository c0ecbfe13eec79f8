// What `holdfast doctor` finds: problems with their remedies, and the checks that passed.
import type { Finding, Level } from '../api'
import { sentence } from '../http'
import { Mark } from '../ui/badge'
import { plural } from '../ui/format'
import { Section } from '../ui/page'
import { Commands } from './parts'

/** Problems with the same remedy. */
interface Problem {
  level: Level
  texts: string[]
  remedy?: string
  steps: string[]
  webhook?: string
}

/** Lists the problems, failures first. Those of several nodes that need the same remedy are one problem. */
export function listProblems(findings: Finding[]): Problem[] {
  const problems = new Map<string, Problem>()
  for (const wanted of ['fail', 'warn'] as const) {
    for (const { level, subject, text, remedy, steps = [], webhook_id: webhook } of findings) {
      if (level !== wanted) continue
      const key = JSON.stringify([level, subject, remedy || steps.length > 0 ? [remedy, steps] : text])
      const same = problems.get(key)
      if (same) same.texts.push(text)
      else problems.set(key, { level, texts: [text], remedy, steps, webhook })
    }
  }
  return [...problems.values()]
}

export function Attention({ findings }: { findings: Finding[] }) {
  const problems = listProblems(findings)
  if (problems.length === 0) return null
  return (
    <Section title="Needs attention">
      <ul class="findings">
        {problems.map(({ level, texts, remedy, steps, webhook }) => (
          <li key={texts[0]}>
            <Mark level={level} />
            <div>
              {texts.map((text) => <h3 key={text}>{sentence(text)}</h3>)}
              {steps.length > 0 ? <Steps lines={steps} /> : remedy && <p>{sentence(remedy)}</p>}
              {webhook && <p><a href={`/webhooks/${webhook}`}>Open the webhook</a></p>}
            </div>
          </li>
        ))}
      </ul>
    </Section>
  )
}

/** A remedy in several lines. Those that are indented are commands. */
function Steps({ lines }: { lines: string[] }) {
  return <>{lines.map((line) => (/^\s/.test(line) ? <Commands key={line}>{line.trim()}</Commands> : <p key={line}>{line}</p>))}</>
}

export function Passed({ findings }: { findings: Finding[] }) {
  const passed = findings.filter(({ level }) => level === 'ok')
  if (passed.length === 0) return null
  return (
    <details class="passed">
      <summary>{plural(passed.length, 'check')} passed</summary>
      <ul>
        {passed.map(({ subject, text }) => <li key={subject + text}><Mark level="ok" /> {sentence(text)}</li>)}
      </ul>
    </details>
  )
}
