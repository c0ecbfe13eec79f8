// Finds sessions by user, email address, login name, tenant, session ID or token, and lists the newest ones.
import { useEffect, useRef, useState } from 'preact/hooks'
import { go, place, type PageProps } from '../router'
import { Choice } from '../ui/choice'
import { Button } from '../ui/button'
import { notify } from '../ui/notes'
import { Page } from '../ui/page'
import { SessionDetail } from './sessions-detail'
import { SessionList } from './sessions-list'
import { idOfToken, listAddress, parseSearch, searchAddress, selectionOf, type Scope } from './sessions-search'
import { Users } from './sessions-users'

export function Sessions({ rest }: PageProps) {
  return rest ? <SessionDetail key={rest} id={rest} /> : <Search />
}

function Search() {
  const { query } = place.value
  const selection = selectionOf(query)
  const prefix = query.get('users')
  const scope = (['email', 'name', 'tenant'] as const).find((name) => selection[name]) ?? 'users'
  const subject = prefix ?? selection.email ?? selection.name ?? selection.user ?? selection.tenant
  return (
    <Page title="Sessions" subject={subject} lead="Find out where someone is logged in, and log them out.">
      <SearchForm scope={scope} text={subject ?? ''} />
      {prefix ? <Users key={prefix} prefix={prefix} /> : <SessionList key={listAddress(selection)} of={selection} />}
    </Page>
  )
}

/**
 * The search field. It has no name and no history, so that the browser neither sends nor stores a pasted token. As soon as
 * it holds a token, it is cleared, and only the session ID is used.
 */
function SearchForm({ scope, text }: { scope: Scope; text: string }) {
  const field = useRef<HTMLInputElement>(null)
  const [chosen, setChosen] = useState(scope)
  const [advice, setAdvice] = useState('')

  const clear = () => {
    if (field.current) field.current.value = ''
  }
  // Shows what the page shows, also after a step back.
  useEffect(() => {
    if (field.current) field.current.value = text
    setChosen(scope)
  }, [scope, text])

  const openToken = (id: string) => {
    clear()
    notify('Only the session ID of the token was used. Its secret was discarded.')
    go(searchAddress({ kind: 'session', id }))
  }
  const input = () => {
    setAdvice('')
    const id = idOfToken(field.current?.value ?? '')
    if (id) openToken(id)
  }
  const submit = (event: Event) => {
    event.preventDefault()
    const search = parseSearch(field.current?.value ?? '', chosen)
    if (!search) {
      go('/sessions')
    } else if (search.kind === 'credential') {
      clear()
      setAdvice(search.advice)
      field.current?.focus()
    } else {
      go(searchAddress(search))
    }
  }

  const hint = { users: 'User ID or prefix', email: 'Whole email address', name: 'Whole login name', tenant: 'Tenant ID' }[chosen]
  return (
    <form class="search" role="search" onSubmit={submit}>
      <Choice label="Search for" value={chosen} onChange={setChosen} options={[['users', 'User'], ['email', 'Email'], ['name', 'Name'], ['tenant', 'Tenant']]} />
      <input
        ref={field} type="search" class="search-field" onInput={input} aria-label={`${hint}, session ID or token`} placeholder={hint}
        aria-describedby="search-advice" autoComplete="off" autoCapitalize="none" spellcheck={false} enterKeyHint="search"
      />
      <Button type="submit" kind="primary">Find</Button>
      <p id="search-advice" class="search-advice" role="status">{advice}</p>
    </form>
  )
}
