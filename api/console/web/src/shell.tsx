// The frame around every page: navigation, account, messages and the dialog.
import { useEffect, useRef } from 'preact/hooks'
import { getFindings, getMe, type Me } from './api'
import { health, isOutdated } from './health'
import { answeredBy, goToLogin, isDevelopment } from './http'
import { findPage, offeredTo } from './pages'
import { KillLeader } from './pages/start'
import { usePoll } from './poll'
import { place } from './router'
import { theme } from './theme'
import { Mark } from './ui/badge'
import { Button } from './ui/button'
import { Choice } from './ui/choice'
import { ConfirmDialog } from './ui/confirm'
import { Empty, Messages, Trouble } from './ui/notes'
import { Page } from './ui/page'
import { Ago } from './ui/time'
import { Menu } from './ui/menu'

export function Shell() {
  const login = usePoll(getMe, 60_000, [], true) // an open page stays logged in
  const staff = login.data?.staff

  useEffect(() => {
    if (login.data && !login.data.staff) goToLogin()
  }, [login.data])

  if (!login.data || !staff) {
    return (
      <div class="shell">
        <header class="side"><Brand href="/" /></header>
        <main class="content">
          {login.problem && <Page title="Console unavailable" actions={<a href="/login">Log in with another key</a>}><Trouble problem={login.problem} retry={login.refresh} /></Page>}
        </main>
      </div>
    )
  }
  const offered = offeredTo(staff.role)
  return (
    <div class="shell">
      <a class="skip" href="#content">Skip to the content</a>
      <header class="side">
        <Brand href={offered[0]?.path ?? '/'} />
        <nav aria-label="Pages">
          <ul>
            {offered.map(({ path, title, icon: Icon }) => (
              <li key={path}>
                <a href={path} aria-current={findPage(place.value.path)?.page.path === path ? 'page' : undefined}>
                  <Icon /> {title} {path === '/' && <Alarm />}
                </a>
              </li>
            ))}
          </ul>
        </nav>
        <div class="side-end">
          {isDevelopment.value && staff.role === 'operator' && place.value.path !== '/start' && <KillLeader kind="warning" />}
          <Account me={login.data} staff={staff} />
        </div>
      </header>
      {staff.role === 'operator' && <Health />}
      <main id="content" class="content" tabIndex={-1}><View staff={staff} /></main>
      <Messages />
      <ConfirmDialog />
    </div>
  )
}

/** Keeps asking for the health of the cluster. */
function Health() {
  const polled = usePoll(getFindings, 4_000)
  useEffect(() => {
    health.value = polled
  }, [polled.data, polled.problem])
  return null
}

/** Marks the link to the page Cluster while something is wrong or unknown. */
function Alarm() {
  const level = isOutdated.value ? 'fail' : health.value.data?.level
  return level && level !== 'ok' ? <Mark level={level} /> : null
}

type Staff = NonNullable<Me['staff']>

/** The page of the current address. After a navigation its heading gets the focus. */
function View({ staff }: { staff: Staff }) {
  const { path } = place.value
  const found = findPage(path)
  const first = useRef(true)

  useEffect(() => {
    document.querySelector('nav [aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'nearest' }) // a phone does not show all at once
    if (!first.current) document.querySelector<HTMLElement>('main h1')?.focus({ preventScroll: true })
    first.current = false
  }, [path])

  const offered = offeredTo(staff.role)
  if (found && offered.includes(found.page)) {
    const { page: { view: Found }, rest } = found
    return <Found key={found.page.path} rest={rest} />
  }
  const [home] = offered
  const forbidden = found && !found.page.roles.includes(staff.role)
  return (
    <Page title={forbidden ? found.page.title : 'No such page'}>
      <Empty title={forbidden ? `This page needs the role “${found.page.roles[0]}”.` : `There is nothing at ${path}.`}>
        <p><a href={home?.path}>Go to {home?.title}</a></p>
      </Empty>
    </Page>
  )
}

function Account({ me: { node, version, cluster }, staff }: { me: Me; staff: Staff }) {
  return (
    <Menu label={`Account and settings of ${staff.name}`} class="account" face={
      <>
        <span class="avatar" aria-hidden="true">{staff.name.charAt(0).toUpperCase()}</span>
        <span class="account-name">{staff.name}<small>{staff.role === 'operator' ? 'Operator' : 'Support'}</small></span>
      </>
    }>
      <p class="menu-title">{staff.name}</p>
      <p class="menu-note">The login ends <Ago at={staff.ends_at} />.</p>
      <Choice label="Theme" value={theme.value} onChange={(value) => (theme.value = value)} options={[['system', 'System'], ['light', 'Light'], ['dark', 'Dark']]} />
      <dl class="menu-facts">
        <div><dt>Node</dt><dd>{answeredBy.value || node}</dd></div>
        <div><dt>Release</dt><dd>{version}</dd></div>
        <div><dt>Cluster</dt><dd>{cluster}</dd></div>
      </dl>
      <form method="post" action="/logout"><Button type="submit">Log out</Button></form>
    </Menu>
  )
}

function Brand({ href }: { href: string }) {
  return (
    <a class="brand" href={href}>
      <svg class="logo" viewBox="0 0 32 32" aria-hidden="true">
        <rect width="32" height="32" rx="8" />
        <path d="M16 6v19M16 12c0 7-7 5-7 13M16 12c0 7 7 5 7 13" />
      </svg>{' '}
      Holdfast
    </a>
  )
}
