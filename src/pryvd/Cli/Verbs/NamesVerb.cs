using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Completion;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// Prints the names that start with the typed prefix, one per line, for shell completion. Completion must be fast, so only this
/// node's local state is read.
/// </summary>
internal static class NamesVerb
{
    private const int MaxNames = 1_000;
    private static readonly ReadMode Stale = new() { Stale = true };

    public static Verb Create(GlobalOptions globals)
    {
        var kind = new Argument<string>("KIND") { Description = "Kind of names to print" };
        var typed = new Argument<string?>("TEXT") { Description = "Prefix of the names", DefaultValueFactory = _ => "" };
        var verb = new Verb(NameKinds.Verb, "Print names for shell completion", "pryvd names nodes n") { kind, typed };
        verb.Hidden = true;
        return verb.WithAction(globals, async call =>
        {
            var prefix = call.Optional(typed) ?? "";
            var names = await NamesAsync(call, call.Value(kind), prefix);
            foreach (var name in names.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)).Take(MaxNames))
            {
                await call.Terminal.Out.WriteLineAsync(name);
            }
        });
    }

    private static async Task<IEnumerable<string>> NamesAsync(Call call, string kind, string prefix) =>
        kind switch
        {
            NameKinds.Components => (await ComponentsAsync(call)).Select(component => component.Name),
            NameKinds.Instances => (await ComponentsAsync(call))
                .SelectMany(component => component.Instances)
                .Select(instance => instance.Id),
            NameKinds.Targets => (await ComponentsAsync(call)).SelectMany(component =>
                component.Instances.Select(instance => instance.Id).Prepend(component.Name)
            ),
            NameKinds.Nodes => (
                await call.Once(options => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest { Mode = Stale }, options))
            ).Nodes.Select(node => node.Name),
            NameKinds.Jobs => (
                await call.Once(options => call.Daemon.Jobs.ListJobsAsync(new ListJobsRequest { Mode = Stale }, options))
            ).Jobs.Select(job => $"{job.Id}"),
            NameKinds.Variables => (
                await call.Once(options =>
                    call.Daemon.Vars.ListVarsAsync(
                        new ListVarsRequest
                        {
                            Mode = Stale,
                            Prefix = prefix,
                            PageSize = MaxNames,
                        },
                        options
                    )
                )
            ).Vars.Select(item => item.Key).Distinct(),
            NameKinds.Contexts => ContextFile.Read(call.Terminal).Addresses.Keys.Append(ContextFile.Default),
            _ => throw CliException.Usage($"There are no names of the kind '{Formatting.Visible.Sanitize(kind)}'."),
        };

    private static async Task<IEnumerable<Component>> ComponentsAsync(Call call) =>
        (await Pages.All(call, new ListComponentsRequest { Mode = Stale })).Components;
}
