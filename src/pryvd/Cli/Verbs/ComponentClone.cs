using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Operations;

namespace Pryvd.Cli.Verbs;

internal static class ComponentClone
{
    public static Verb Create(GlobalOptions globals)
    {
        var original = ComponentArguments.Name();
        var name = new Argument<string>("NAME") { Description = "Name of the clone" };
        var at = PastTime.Option(
            "Use the newest snapshot or backup made before this time, such as '1 hour ago' [default: the current data]"
        );
        var from = new Option<string?>("--from")
        {
            Description = "Use this copy or backup, whose id 'pryvd data list' shows",
            HelpName = "COPY",
        };
        var (noIsolation, detach, yes) = (CloneFlow.NoIsolation(), JobStart.Detach(), Flags.Yes());
        var verb = new Verb(
            "clone",
            "Start a copy of a component with its data. The copy has no routes, schedule or backups, and cannot open "
                + "connections",
            "pryvd component clone shop shop-test",
            "pryvd component clone shop shop-old --from 3f9c02ab",
            "pryvd component clone shop shop-before --at '2 hours ago'",
            "pryvd component clone shop/db db-before --at '10 minutes ago'"
        )
        {
            original,
            name,
            at,
            from,
            noIsolation,
            detach,
            yes,
        };
        return verb.WithAction(globals, async call =>
        {
            if (call.Value(at) is not null && call.Value(from) is not null)
            {
                throw CliException.Usage("--at and --from cannot be combined.", "omit one of the two options");
            }

            var component = (await TargetNames.WithoutServiceAsync(call, call.Value(original))).Split('/')[0];
            var request = new CreateCloneRequest
            {
                Component = component,
                Name = NamespaceName.Qualify(NamespaceName.OfComponent(component), call.Value(name)),
                NoIsolation = call.Value(noIsolation),
            };
            var flow = new CloneFlow(call, call.Value(yes));
            await flow.PlanAsync(request);
            if (call.Value(at) is { } time)
            {
                await AddSourcesAsync(call, request, time);
            }
            else if (call.Value(from) is { } id)
            {
                await AddCopyAsync(call, request, id);
            }

            return await flow.StartAsync(request, call.Value(detach), $"clones {request.Component} as {request.Name}");
        });
    }

    private static async Task AddCopyAsync(Call call, CreateCloneRequest request, string id)
    {
        var listing = new CopyListing(call);
        var onNodes = await listing.OnNodesAsync(request.Component, measure: false);
        var copy = onNodes.Copies.FirstOrDefault(item => item.Id == id);
        if (copy is null)
        {
            var backup = listing.RequireBackup(onNodes, await listing.BackupsAsync(onNodes), id);
            copy = new CopyInfo(BackupMessages.ToCopy(backup)) { Id = backup.Id };
        }

        if (copy is { Role: "home" or "standby", Deletion: "live" or "in_use", CanFailOver: false })
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Copy {copy.Id} keeps changing, because it has the current data.",
                "omit --from to clone that data"
            );
        }

        Report.Note(call.Terminal, $"using {listing.Describe(copy)}.");
        if (onNodes.Copies.Any(other => other.Deletion == "live" && OwnerOf(other) != OwnerOf(copy)))
        {
            Report.Note(call.Terminal, $"the rest of {request.Component} is cloned with its current data.");
        }

        request.Sources.Add(
            new CloneSource
            {
                Id = copy.Id,
                NodeId = copy.NodeId,
                Instance = copy.Instance,
            }
        );

        static InstanceId? OwnerOf(CopyInfo item) => InstanceId.TryParse(item.Instance, out var instance) ? instance.First : null;
    }

    private static async Task AddSourcesAsync(Call call, CreateCloneRequest request, string time)
    {
        var atMs = PastTime.Parse(time, call.Terminal.Clock.GetUtcNow(), call.Terminal.Zone).ToUnixTimeMilliseconds();
        var plan = await new RestoreFlow(call, new RestoreDataRequest { Target = request.Component, AtMs = atMs }).PlanAsync();
        foreach (var copy in plan.Copies)
        {
            Report.Note(call.Terminal, $"using {new CopyListing(call).Describe(copy)}.");
            request.Sources.Add(new CloneSource { Id = copy.Id, NodeId = copy.NodeId });
        }
    }
}
