using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Model.Namespaces;

namespace Pryvd.Cli.Compose;

/// <summary>Lets the short verbs, such as 'pryvd logs web', take the name of a service in its project's folder.</summary>
internal static class ServiceNameResolver
{
    /// <summary>
    /// Returns PROJECT/SERVICE for a service of the deployed project in this folder, and any other name unchanged.
    /// </summary>
    /// <exception cref="CliException">The name is also that of another project.</exception>
    public static async Task<string> ResolveAsync(Call call, string name)
    {
        if (name.Length == 0 || name.Contains('/', StringComparison.Ordinal) || await FindAsync(call) is not { } project)
        {
            return name;
        }

        var service = project.ServiceOf(NamespaceName.Local(name));
        if (name == project.Name || name != call.Qualify(NamespaceName.Local(name)) || !project.AllServices.Contains(service))
        {
            return name;
        }

        if (!await ExistsAsync(call, project.Name))
        {
            return name;
        }

        if (!await ExistsAsync(call, name))
        {
            return $"{project.Name}/{service}";
        }

        return service != NamespaceName.Local(name)
            ? name
            : throw CliException.Usage(
                $"'{service}' is both a service of {project.Name}, whose folder this is, and another project. Nothing was done.",
                $"write {project.Name}/{service} for the service, or run the command in another folder for the project"
            );
    }

    /// <summary>
    /// Returns the project in this folder. A missing or faulty file is no error for a command that may not mean it.
    /// </summary>
    public static async Task<LocalProject?> FindAsync(Call call)
    {
        try
        {
            return call.Terminal.Environment("COMPOSE_FILE") == "-"
                ? null
                : await LocalProject.LoadAsync(call, new ComposeSelection());
        }
        catch (Exception failure) when (failure is CliException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>The read is stale because 'exec' must work without a leader.</summary>
    private static async Task<bool> ExistsAsync(Call call, string name)
    {
        try
        {
            var request = new GetComponentRequest
            {
                Name = name,
                Mode = new ReadMode { Stale = true },
            };
            await call.Read(options => call.Daemon.Components.GetComponentAsync(request, options));
            return true;
        }
        catch (RpcException failure) when (failure.StatusCode is StatusCode.NotFound or StatusCode.PermissionDenied)
        {
            // A credential for one project cannot mean another one.
            return false;
        }
    }
}
