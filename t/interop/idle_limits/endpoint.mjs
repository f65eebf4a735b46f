// An endpoint that appends each event's id to the file $HANDLED.

import { appendFileSync, readFileSync } from 'node:fs';
import { createServer } from 'node:https';

const [port, certificate, key] = process.argv.slice(2);

createServer({ cert: readFileSync(certificate), key: readFileSync(key) }, (request, response) => {
    request.resume().on('end', () => {
        appendFileSync(process.env.HANDLED, `${request.headers['ezgh-message-id']}\n`);
        response.writeHead(204).end();
    });
}).listen(Number(port), '127.0.0.1');
