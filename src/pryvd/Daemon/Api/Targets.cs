using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Resolves the names of projects and services in requests.</summary>
internal static class Targets
{
    /// <exception cref="Grpc.Core.RpcException">There is no such project or service.</exception>
    public static ResolveTargetReply Resolve(ComponentTables running, string name)
    {
        var target = Require(running, name);
        return new ResolveTargetReply
        {
            Instances = { target.Instances().Select(instance => $"{instance}") },
            Data = { target.Data.Instances.Select(instance => $"{instance}") },
        };
    }

    /// <summary>Replaces the name of a service with that of the component or instance that has its data.</summary>
    /// <exception cref="Grpc.Core.RpcException">The restore would also replace the data of other services.</exception>
    public static string ForRestore(ComponentTables running, string name)
    {
        if (!name.Contains('/', StringComparison.Ordinal) || InstanceId.TryParse(name, out _))
        {
            return name;
        }

        var target = Require(running, name);
        var member = target.Members[0];
        var instance = target.Instances() is [var only] ? $"{only.First}" : member.Name;
        var others = member.Spec.Parts.Where(part => part.Name != target.Service && DataSet.WritesFiles(part)).ToList();
        return others.Count == 0
            ? instance
            : throw Errors.Invalid(
                $"{name} cannot be restored alone, because it shares a data folder with "
                    + $"{string.Join(", ", others.Select(part => part.Name))}. Name {instance} to restore all of them."
            );
    }

    private static Target Require(ComponentTables running, string name)
    {
        if (Target.Resolve(running, name) is { } target)
        {
            return target;
        }

        var (component, _, service) = Target.Parse(name);
        if (Project.Find(running, component) is not { } project)
        {
            throw Errors.NotFound(
                $"There is no project '{Clip.To(component, Names.MaxName)}'; 'pryvd ps' shows the existing ones."
            );
        }

        var services = project.Spec.Parts.Select(part => part.Name).ToList();
        var known = services.Count > 0 ? $"its services are {string.Join(", ", services)}" : $"name {component} or {component}/0";
        throw Errors.NotFound($"{component} has no service '{Clip.To(service, Names.MaxName)}'; {known}.");
    }
}
