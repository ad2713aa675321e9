// Preloaded into every process of a core. The main process serves the user hooks on a socket. This takes milliseconds, whereas
// starting a program for each hook would take seconds.
const cluster = require('node:cluster');
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { Readable } = require('node:stream');

const home = process.env.PRYVD_DATA;
const socket = path.join(home, 'hooks.sock');

// A placeholder core id for users who are being moved.
const NOWHERE = 'on-the-way';
const ROWS_AT_ONCE = 5000;
const WORK = '.user-';

if (cluster.isWorker) {
  watchWrites();
} else if (path.basename(process.argv[1] ?? '') === 'master.js') {
  // After fs.rmSync on a socket, Node.js 24 no longer resolves the links in node_modules.
  if (fs.existsSync(socket)) fs.unlinkSync(socket);
  // Delete temporary folders left by hooks that were running when the core exited.
  for (const left of fs.readdirSync(home).filter(name => name.startsWith(WORK))) fs.rmSync(path.join(home, left), { recursive: true, force: true });
  http.createServer(answer).listen(socket);
}

async function answer (request, response) {
  const [hook, began] = [request.url.slice(1), Date.now()];
  // HTTP has no encoding for headers; the name is in UTF-8.
  const user = Buffer.from(request.headers.user ?? '', 'latin1').toString();
  try {
    if (!Object.hasOwn(hooks, hook)) throw new Error(`there is no hook ${hook}`);
    await hooks[hook](await product(), user, request, response);
    response.end();
    console.log(`hook ${hook} took ${Date.now() - began} ms`);
  } catch (failure) {
    console.error(`hook ${hook}:`, failure);
    if (response.headersSent) response.destroy();
    else response.writeHead(500).end(`${failure.message}\n`);
  }
}

const hooks = {
  // Makes every core reject the user's requests, then waits for writes in progress to finish.
  async freeze ({ platform }, user) {
    await platform.setUserCore(user, NOWHERE);
    await Promise.all(Object.values(cluster.workers).map(worker => endWrites(worker, user)));
  },

  async thaw ({ database, platform, cache }, user) {
    forget(cache, user, await idOf(database, user));
    await platform.setUserCore(user, platform.coreId);
  },

  // A part of a user's data is a stream, with the streams below it.
  async user_parts ({ database }, user, request, response) {
    const { rows } = await database.query('select id from streams where user_id = $1 and deleted is null order by id', [await idOf(database, user)]);
    response.write(rows.map(row => `${row.id}\n`).join(''));
  },

  // Exports the user's rows and attachments. An incremental export contains only the changes, plus the keys of unchanged rows.
  async export ({ database, folders }, user, request, response) {
    const id = await idOf(database, user);
    if (!id) throw new Error(`this core has no user ${user}`);
    await inFolder(async folder => {
      const files = await database.withTransaction(async client => {
        await client.query('set transaction isolation level repeatable read, read only');
        const streams = request.headers.part ? await streamsOf(client, id, request.headers.part) : undefined;
        // A stream that moves into the part brings events that have not changed, so the mark also depends on the streams.
        const [{ mark }] = (await client.query("select extract(epoch from pg_postmaster_start_time()) || md5($1) || ' ' || pg_snapshot_xmin(pg_current_snapshot()) as mark", [streams ?? ''])).rows;
        const same = sameUntil(request.headers.since, mark);
        fs.writeFileSync(path.join(folder, 'user.json'), JSON.stringify({ id, mark, isWhole: same === 'false' }));
        for (const { table, key, theirs } of await tablesOf(client, id, user)) {
          const [wanted, unchanged] = streams ? partOf(table, client.escapeLiteral(id), streams, same) : ['true', same];
          await save(client, path.join(folder, table), `select to_json(t)::text as row from ${table} t where ${theirs} and ${wanted} and not ${unchanged}`);
          const [{ kept }] = (await client.query(`select json_agg(k)::text as kept from (select ${key} from ${table} t where ${theirs} and ${wanted} and ${unchanged}) k`)).rows;
          if (kept) fs.writeFileSync(path.join(folder, `${table}.kept.json`), kept);
        }
        return await attachmentsOf(client, id, `not ${same} and ${streams ? `stream_ids ?| ${streams}` : 'true'}`);
      });
      // Exit code 1 means that files changed while tar read them. The next export includes those changes.
      await tar(['-cf', '-', '--ignore-failed-read', '-C', folder, '.', '-C', await folders.ensureUserDirectory(id), '-T', '-'],
        Readable.from([files.map(event => `attachments/${event}\n`).join('')]), response, 1);
    });
  },

  async import (core, user, request, response) {
    const { database, folders, files, restore } = core;
    await inFolder(async folder => {
      await tar(['-C', folder, '-xf', '-'], request, null);
      if (fs.existsSync(path.join(folder, 'manifest.json'))) {
        // The input is a backup in Pryv.io's own format.
        const reader = files.createFilesystemBackupReader(folder, {});
        const [saved] = (await reader.readManifest()).users;
        await restore.restoreUser(saved.userId, reader, { overwrite: true });
        return await reader.close();
      }
      const { id, mark, isWhole } = JSON.parse(fs.readFileSync(path.join(folder, 'user.json')));
      // Delete a different account that has the same name on this core.
      if (await idOf(database, user) !== id) await hooks.delete(core, user);
      const there = path.join(await folders.ensureUserDirectory(id), 'attachments');
      fs.mkdirSync(there, { recursive: true });
      const named = await database.withTransaction(async client => {
        // New tables have no statistics, so PostgreSQL would choose a quadratic nested-loop join.
        await client.query('set local enable_nestloop = off');
        for (const { table, columns, theirs } of await tablesOf(client, id, user)) {
          const kept = path.join(folder, `${table}.kept.json`);
          await client.query(`delete from ${table} t where ${theirs} and not exists (select from json_populate_recordset(null::${table}, $1) k where ${columns.map(column => `k.${column} = t.${column}`).join(' and ')})`,
            [fs.existsSync(kept) ? fs.readFileSync(kept, 'utf8') : '[]']);
          for (let part = 0, file; fs.existsSync(file = path.join(folder, `${table}.${part}.json`)); part++) {
            await client.query(`insert into ${table} select * from json_populate_recordset(null::${table}, $1)`, [fs.readFileSync(file, 'utf8')]);
          }
          // Without fresh statistics, queries on the imported rows would be slow.
          if (isWhole) await client.query(`analyze ${table}`);
        }
        return await attachmentsOf(client, id);
      });
      const came = path.join(folder, 'attachments');
      for (const event of fs.existsSync(came) ? fs.readdirSync(came) : []) {
        fs.rmSync(path.join(there, event), { recursive: true, force: true });
        fs.renameSync(path.join(came, event), path.join(there, event));
      }
      const wanted = new Set(named);
      for (const event of fs.readdirSync(there)) {
        if (!wanted.has(event)) fs.rmSync(path.join(there, event), { recursive: true });
      }
      response.write(`${mark}\n`);
    });
  },

  async verify ({ database, folders }, user, request, response) {
    const id = await idOf(database, user);
    const [{ count, sum }] = (await database.query('select count(*), sum(hashtextextended(jsonb_strip_nulls(to_jsonb(t))::text, 0)) from events t where user_id = $1', [id])).rows;
    const attachments = await attachmentsOf(database, id);
    const bytes = attachments.flatMap(event => sizes(folders.getPathForUser(id, path.join('attachments', event)))).reduce((all, size) => all + size, 0);
    response.write(`${count} events (${sum}), ${attachments.length} with attachments of ${bytes} bytes\n`);
  },

  // Keeps the user's registration in the platform database, which records the user's current core.
  async delete ({ database, cache, folders }, user) {
    const id = await idOf(database, user);
    if (!id) return;
    // Delete the rows last. If this hook is interrupted, the retry needs them to find the user's files.
    await folders.deleteUserDirectory(id);
    fs.rmSync(path.join(home, 'previews', id), { recursive: true, force: true });
    await database.withTransaction(async client => {
      for (const { table, theirs } of await tablesOf(client, id, user)) await client.query(`delete from ${table} where ${theirs}`);
    });
    forget(cache, user, id);
  }
};

async function idOf (database, user) {
  return (await database.query('select user_id from users_index where username = $1', [user])).rows[0]?.user_id;
}

// The other processes drop a cached user only if the process that invalidates it has that user in its own cache.
function forget (cache, user, id) {
  if (id) cache.setUserId(user, id);
  cache.unsetUser(user);
}

// Returns the tables with per-user rows, including login sessions, and the condition that selects this user's rows.
async function tablesOf (client, id, user) {
  const { rows } = await client.query(`
    select relname as table, array_agg(attname::text) as columns
    from pg_index join pg_class on pg_class.oid = indrelid join pg_attribute on attrelid = indrelid and attnum = any (indkey)
    where indisprimary and relnamespace = current_schema()::regnamespace
      and (relname = 'sessions' or exists (select from pg_attribute a where a.attrelid = indrelid and a.attname = 'user_id'))
    group by relname`);
  // Series are stored under the user's name.
  return rows.map(({ table, columns }) => ({
    table,
    columns,
    key: columns.join(', '),
    theirs: table === 'sessions' ? `data->>'username' = ${client.escapeLiteral(user)}` : `user_id = ${client.escapeLiteral(table === 'series_data' ? `user.${user}` : id)}`
  }));
}

// Returns an SQL array with the ids of a stream and of all streams below it.
async function streamsOf (client, id, stream) {
  const { rows } = await client.query(`
    with recursive tree as (
      select id from streams where user_id = $1 and id = $2
      union select s.id from streams s join tree on s.parent_id = tree.id where user_id = $1)
    select id from tree order by id`, [id, stream]);
  return `array[${rows.map(row => client.escapeLiteral(row.id))}]::text[]`;
}

// Returns two SQL conditions: for the rows of a table that belong to these streams, and for those that the replica already has.
// An event that moves into a stream brings rows that have not changed. Passwords, accesses and the audit log are in no part.
function partOf (table, id, streams, same) {
  const ofEvents = (key, condition) => `event_id in (select ${key} from events t where user_id = ${id} and stream_ids ?| ${streams} and ${condition})`;
  const withEvent = key => [ofEvents(key, 'true'), `(${same} and ${ofEvents(key, same)})`];
  return {
    users_index: ['true', same],
    streams: [`id = any (${streams})`, same],
    events: [`stream_ids ?| ${streams}`, same],
    event_streams: withEvent('id'),
    attachment_files: withEvent('id'),
    series_data: withEvent("'event.' || id")
  }[table] ?? ['false', same];
}

// Returns an SQL condition for rows unchanged since the mark, based on the transaction that wrote each row. A mark from before
// the server's start is ignored, because the data may have been replaced since.
function sameUntil (since, now) {
  const [begun, transaction] = (since ?? '').split(' ');
  return begun === now.split(' ')[0] && /^\d+$/.test(transaction) ? `(age(t.xmin) > age('${transaction}'::xid8::xid))` : 'false';
}

// Saves the query result in numbered files, each a JSON array of rows.
async function save (client, name, query) {
  await client.query(`declare found no scroll cursor for ${query}`);
  for (let part = 0; ; part++) {
    const { rows } = await client.query(`fetch ${ROWS_AT_ONCE} from found`);
    if (rows.length === 0) break;
    await fs.promises.writeFile(`${name}.${part}.json`, `[${rows.map(found => found.row).join(',\n')}]\n`);
  }
  await client.query('close found');
}

// Attachment folders are named after their events. Query the database, because an aborted upload may have left other folders.
async function attachmentsOf (client, id, condition = 'true') {
  const { rows } = await client.query(`select distinct coalesce(head_id, id) as event from events t where user_id = $1 and attachments <> '[]' and ${condition}`, [id]);
  return rows.map(row => row.event);
}

// Runs in each worker. Tracks write requests, and upgraded connections on which clients can write at any time.
function watchWrites () {
  const open = new Map();
  const emit = http.Server.prototype.emit;
  http.Server.prototype.emit = function (event, request, answer) {
    if (event === 'request') askAgain(answer);
    if (event === 'upgrade' || (event === 'request' && request.method !== 'GET')) {
      open.set(answer, request);
      answer.once('close', () => open.delete(answer));
    }
    return emit.apply(this, arguments);
  };
  process.on('message', async message => {
    if (!message?.endWritesOf) return;
    const theirs = [...open].filter(([, request]) => isOf(request, message.endWritesOf));
    await Promise.all(theirs.map(([answer, request]) => {
      const end = once(answer, 'close');
      if (request.headers.upgrade) answer.destroy();
      return end;
    }));
    process.send({ endedWritesOf: message.endWritesOf });
  });
}

// Pryv.io would redirect clients to the placeholder core. Respond with 503 and Retry-After instead.
function askAgain (answer) {
  const end = answer.end;
  answer.end = function (content, ...others) {
    if (content?.length < 1000 && content.includes(`//${NOWHERE}.`)) {
      content = JSON.stringify({ error: { id: 'api-unavailable', message: 'This user is being moved to another core. Retry in a second.' } });
      answer.statusCode = 503;
      answer.setHeader('Retry-After', '1');
      answer.setHeader('Content-Length', content.length);
    }
    return end.call(this, content, ...others);
  };
}

// The user's name is the first part of the host name or of the path.
function isOf (request, user) {
  return request.headers.host?.split('.')[0] === user || request.url.split('/')[1] === user;
}

function endWrites (worker, user) {
  return new Promise(resolve => {
    const hear = message => {
      if (message?.endedWritesOf !== user) return;
      worker.off('message', hear);
      resolve();
    };
    worker.on('message', hear).once('exit', resolve);
    worker.send({ endWritesOf: user });
  });
}

// Pryv.io's modules are loaded at the first hook, after the core has started.
let made;
function product () {
  made ??= load().catch(failure => { made = undefined; throw failure; });
  return made;
}

async function load () {
  const root = require('node:module').createRequire(path.join(process.env.PRYVD_ARTIFACT, 'bin/master.js'));
  const storages = root('../storages/index.ts');
  if (!storages.storageLayer) throw new Error('the core is still starting');
  const folders = root('storage').userLocalDirectory;
  await folders.init();
  const cache = root('cache');
  return {
    folders,
    restore: await new (root('business/src/backup/RestoreOrchestrator.ts').default)().init(),
    files: root('../storages/interfaces/backup/index.ts'),
    platform: await root('../components/platform/src/index.ts').getPlatform(),
    database: storages.storageLayer.connection,
    cache: cache.default ?? cache
  };
}

function sizes (folder) {
  return !fs.existsSync(folder) ? [] : fs.readdirSync(folder).map(file => fs.statSync(path.join(folder, file)).size);
}

async function inFolder (work) {
  const folder = fs.mkdtempSync(path.join(home, WORK));
  try {
    return await work(folder);
  } finally {
    fs.rmSync(folder, { recursive: true, force: true });
  }
}

async function tar (words, input, output, worst = 0) {
  const child = spawn('tar', words, { stdio: [input ? 'pipe' : 'ignore', output ? 'pipe' : 'ignore', 'inherit'] });
  input?.pipe(child.stdin);
  if (output) child.stdout.pipe(output, { end: false });
  const [code] = await once(child, 'close');
  if (code === null || code > worst) throw new Error(`tar exited with code ${code}`);
}
