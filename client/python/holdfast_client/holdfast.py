"""The client of a cluster."""

import json
from typing import Iterable, Mapping, Optional, Union

from . import client
from .client import NotFoundError, sessions
from .models import UserSession


class Sessions(sessions.Sessions[UserSession]):
    """The sessions of a cluster. Each is named by its token, which the browser has in a cookie."""

    def __init__(self, holdfast: client.Holdfast) -> None:
        super().__init__(holdfast, UserSession.from_json)

    def _get_again(self, known: UserSession, headers: Mapping[str, str]) -> Optional[UserSession]:
        """Returns the present state of a session, or None if it has ended. Doesn't reset the idle timeout.

        It reads by ID, because the token may have been replaced. So it keeps ``auth``: only the new token gets the
        rights of a step-up.
        """
        try:
            answer = self._client.read(f"{sessions.SESSIONS}by-id/{known.id}/", headers)
        except NotFoundError:
            return None
        fields = {**json.loads(answer.body)["session"], "auth": known.auth, "is_current": known.is_current}
        return UserSession.from_json(fields, known.token, answer.headers["Holdfast-Index"])


class Holdfast(client.Holdfast):
    """A Holdfast cluster. One object serves a whole process with all its threads.

    ``addresses`` are the nodes or a load balancer. Default: ``HOLDFAST_ADDR``, separated by commas. ``key`` is a
    service key. Default: ``HOLDFAST_KEY``. ``timeout`` is the number of seconds for a call, including all attempts.
    ``attempt_timeout`` is the number of seconds for one node to answer. ``ca_file`` contains the certificate of a
    private authority, for addresses with https.

    Any node answers a read, so reads do not wait while a leader is replaced. Writes of other processes may be missing
    for some milliseconds. With ``local_reads=False``, each read costs a request to the leader, and includes them.
    """

    def __init__(
        self,
        addresses: Union[str, Iterable[str], None] = None,
        key: Optional[str] = None,
        *,
        timeout: float = 10,
        attempt_timeout: float = 6,
        ca_file: Optional[str] = None,
        local_reads: bool = True,
    ) -> None:
        super().__init__(
            addresses, key, timeout=timeout, attempt_timeout=attempt_timeout, ca_file=ca_file, local_reads=local_reads
        )
        self.sessions = Sessions(self)
