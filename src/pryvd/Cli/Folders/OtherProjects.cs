using System.Text.Json;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Model.Namespaces;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Folders;

/// <summary>Finds the deployed projects of the same namespace that have data which a project mounts too.</summary>
internal static class OtherProjects
{
    public static async Task<List<OtherProject>> FindAsync(Call call, ImportedProject project)
    {
        var (own, found) = (call.Qualify(project.Name), new List<OtherProject>());
        foreach (var stored in project.Sources.Count > 0 ? await RecordsAsync(call) : [])
        {
            var name = stored.Scope[(stored.Scope.IndexOf('/', StringComparison.Ordinal) + 1)..];
            if (
                stored.Key == ProjectRecord.Key
                && name != own
                && NamespaceName.OfComponent(name) == NamespaceName.OfComponent(own)
                && Parse(stored.Json) is { } record
                && new OtherProject(name, record) is var other
                && project.Sources.Any(source => other.Writes(source, project.Record.Machine, orBelow: true))
                && await new ProjectServices(call, name).FindAsync() is not null
            )
            {
                found.Add(other);
            }
        }

        return found;
    }

    private static ProjectRecord? Parse(string json)
    {
        try
        {
            return ProjectRecord.Parse(json);
        }
        catch (JsonException)
        {
            // The damaged record of one project must not stop the deploys of the others.
            return null;
        }
    }

    private static async Task<IEnumerable<Pryv.V1.Var>> RecordsAsync(Call call)
    {
        try
        {
            return (await Pages.All(call, new ListVarsRequest { Prefix = ProjectRecord.Key })).Vars;
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.PermissionDenied)
        {
            return [];
        }
    }
}
