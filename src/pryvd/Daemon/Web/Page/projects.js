// A component as its users know it: a project with sites and services.

import { componentOf } from './cluster.js';
import { componentKind, componentWord, hasProblem, instanceKind, instanceWord, isHealthy, updateOf, whyOf, worstFirst } from './states.js';

const specs = new WeakMap();

// The stored spec lists a replicated database, with its routes, apart from the other services.
function specOf(component) {
  if (!specs.has(component)) {
    const spec = JSON.parse(component.specJson || '{}');
    const groups = [spec, ...spec.separate ?? []];
    specs.set(component, { isEverywhere: Boolean(spec.each_node), own: spec.parts ?? [], parts: groups.flatMap(group => group.parts ?? []), routes: groups.flatMap(group => group.routes ?? []) });
  }

  return specs.get(component);
}

// Returns the project that runs an instance, also if a generated member such as shop.db has it.
export const projectOf = (cluster, instance) =>
  cluster.components.get(componentOf(instance)) ?? [...cluster.components.values()].find(component => component.instances.some(({ id }) => id === instance.id));

// Names an instance by what it runs: shop/db for shop.db/0, and shop if it is the only one.
export function labelOf(cluster, instance) {
  const [project, member] = [projectOf(cluster, instance), componentOf(instance)];
  if (project && project.name !== member) {
    return `${project.name}/${member.slice(project.name.length + 1)}`;
  }

  return project?.instances.filter(other => componentOf(other) === member).length === 1 ? member : instance.id;
}

// Returns the sites that visitors can open. isServed is undefined until the routes are known, and for a pattern.
export const sitesOf = (cluster, component) => specOf(component).routes.filter(route => !route.private && !route.redirect).map(({ host, path = '', pattern }) => {
  const route = pattern ? undefined : cluster.traffic.answer?.routes.find(one => one.host === host);
  const targets = path ? route?.paths.find(one => one.path === path)?.targets : route?.targets;
  return { host, url: `https://${host}${path}`, isLink: !pattern, isServed: targets && targets.length > 0 };
});

// Returns each service with its copies. A copy has the state of its instance unless its node has reported one for the service.
export function servicesOf(cluster, component) {
  const { own, parts } = specOf(component);
  return parts.map(part => {
    const instances = component.instances.filter(instance => componentOf(instance) === `${component.name}.${part.name}` || (own.includes(part) && componentOf(instance) === component.name));
    const copies = instances.map(instance => {
      const id = `${instance.id}/${part.name}`;
      const reported = instance.state === 'unknown' ? undefined : instance.partStates?.find(one => one.id === id && one.state !== 'unknown');
      const isDown = instance.state === 'unknown' && instance.wanted && cluster.nodes.get(instance.node)?.state === 'dead';
      return { ...instance, ...reported, id, isDown };
    }).sort(worstFirst);
    const [healthy, worst] = [copies.filter(isHealthy).length, copies[0]];
    const isDegraded = healthy > 0 && healthy < copies.length;
    return {
      name: part.name,
      copies,
      kind: isDegraded ? 'unknown' : worst ? instanceKind(worst) : 'idle',
      state: !worst ? 'stopped' : copies.length > 1 ? `${healthy} of ${copies.length} healthy` : instanceWord(worst),
      nodes: [...new Set(copies.filter(copy => copy.node).map(copy => `${copy.node}${copy.role === 'primary' ? ' (primary)' : ''}`))].sort().join(', '),
      why: worst && hasProblem(worst) ? `${isDegraded && worst.node ? `on ${worst.node}: ` : ''}${whyOf(cluster, worst)}` : '',
    };
  });
}

// A project is red only if visitors or data are affected. One that still does its work on other copies is degraded.
export function standingOf(cluster, component) {
  const { instances } = component;
  const healthy = `${instances.filter(isHealthy).length} of ${instances.length}`;
  if (componentWord(component) || !instances.some(hasProblem)) {
    return { kind: componentKind(component), state: componentWord(component) || (componentKind(component) === 'good' ? 'healthy' : healthy) };
  }

  const sites = sitesOf(cluster, component).filter(site => site.isServed !== undefined);
  const hasCopies = [...Map.groupBy(instances, componentOf).values()].every(copies => copies.some(isHealthy));
  const serves = sites.length > 0 ? sites.every(site => site.isServed) : hasCopies;
  const isDataAffected = instances.some(instance => instance.state === 'data_lost' || (instance.role === 'primary' && hasProblem(instance)) || (instance.isDown && holdsOnlyCopy(component, instance)));
  if (!serves) {
    return { kind: 'bad', state: instances.some(instance => instance.state === 'scheduled') ? 'last run failed' : 'down' };
  }

  return { kind: isDataAffected || updateOf(component).kind === 'bad' ? 'bad' : 'unknown', state: `${sites.length > 0 ? 'serves, ' : ''}degraded` };
}

// An instance on each node, such as a proxy, serves only its own node.
const holdsOnlyCopy = (component, instance) => instance.home !== 'anywhere' && !instance.role && !specOf(component).isEverywhere;
