// Sends the form of a link only once. A double click would spend the link with the first request, discard that response with its
// cookie, and show the rejection of the second request. Somebody whose request was lost can try again after retryMS.
const retryMS = 10_000
let sentAt = -Infinity

document.forms[0].addEventListener('submit', (event) => {
  if (event.timeStamp - sentAt < retryMS) event.preventDefault()
  else sentAt = event.timeStamp
})
