// Drops the interim responses, such as 103 Early Hints, before the only response of a connection.
/* global Buffer */
const INTERIM = /^HTTP\/1\.\d 1(?!01)/;
const MAX_HEADER_BYTES = 65536;

// The proxy has added these headers to the first interim response, which it took for the final one.
const OWN_HEADERS = /^(Pryvd-Upstream: |Set-Cookie: pryvd_sticky=).*\r\n/gm;

function isInterim(bytes) {
  return INTERIM.test(bytes.slice(0, 12).toString());
}

function drop(session) {
  let pending = Buffer.alloc(0);
  let ownHeaders = '';
  session.on('downstream', (bytes, flags) => {
    pending = Buffer.concat([pending, bytes]);
    while (isInterim(pending) && pending.includes('\r\n\r\n')) {
      const length = pending.indexOf('\r\n\r\n') + 4;
      ownHeaders = ownHeaders || (pending.slice(0, length).toString().match(OWN_HEADERS) || []).join('');
      pending = pending.slice(length);
    }

    const statusLength = pending.indexOf('\n') + 1;
    if (statusLength > 0 && !isInterim(pending)) {
      session.send(Buffer.concat([pending.slice(0, statusLength), Buffer.from(ownHeaders), pending.slice(statusLength)]), flags);
      session.off('downstream');
    } else if (flags.last || pending.length > MAX_HEADER_BYTES) {
      // nginx rejects this line, and answers as it does for any failed request.
      session.send('HTTP/1.1 502 Bad Gateway\r\n:\r\n\r\n', flags);
      session.off('downstream');
    }
  });
}

export default { drop };
