using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>Offers the deployed projects the standbys that new machines make possible. It needs none of their files.</summary>
internal sealed class ProtectionRenewal(Call call)
{
    private const string Remedy = "'pryvd up' in a project's folder adds its protection later.";

    /// <param name="yes">Skips the question.</param>
    /// <exception cref="CliException">A project is not healthy after its restart. The following ones stay as they are.</exception>
    public async Task RunAsync(bool yes)
    {
        var changes = await PlanAsync();
        if (changes.Count == 0)
        {
            return;
        }

        changes.SelectMany(change => change.Plan.Notes).ToList().ForEach(note => Report.Note(call.Terminal, note));
        var names = Lines.Names([.. changes.Select(change => change.Name)]);
        var question = $"Protect {names} now? Each project restarts once, one after the other.";
        if (!yes && !(call.Terminal.CanPrompt && await Question.Ask(call, question)))
        {
            Report.Note(call.Terminal, Remedy);
            return;
        }

        foreach (var (name, flow, plan) in changes)
        {
            var reply = await flow.Apply(plan, ifVersion: null, project: null);
            await new HealthyWait(call).Run(new Dictionary<string, long> { [name] = reply.Versions[0] });
        }
    }

    /// <summary>A project whose update is under way or has failed is left to its owner.</summary>
    private async Task<List<(string Name, ApplyFlow Flow, PlanComponentsReply Plan)>> PlanAsync()
    {
        var records = (await Pages.All(call, new ListVarsRequest { Prefix = ProjectRecord.Key })).Vars;
        var scopes = records.Select(record => record.Scope).ToHashSet(StringComparer.Ordinal);
        var projects = (await Pages.All(call, new ListComponentsRequest())).Components.Where(component =>
            component is { Deleting: false, Update: null } && scopes.Contains($"{Model.VarScope.ForComponent(component.Name)}")
        );
        var changes = new List<(string, ApplyFlow, PlanComponentsReply)>();
        foreach (var project in projects)
        {
            var current = new FormerVersion
            {
                Component = project.Name,
                Version = project.Version,
                RenewsProtection = true,
            };
            var flow = new ApplyFlow(call, ComponentFiles.None, current);
            try
            {
                var plan = await flow.Plan();
                if (plan.Components.Any(diff => diff.Change != "unchanged"))
                {
                    changes.Add((project.Name, flow, plan));
                }
            }
            catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
            {
                Report.Note(call.Terminal, $"the protection of {project.Name} was not checked: {failure.Status.Detail} {Remedy}");
            }
        }

        return changes;
    }
}
