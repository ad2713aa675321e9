using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Compose;
using Pryvd.Model.Messages;
using Pryvd.Summaries;

namespace Pryvd.Cli.Client;

/// <summary>Finds the project that a command means, and makes the command speak of projects and services.</summary>
internal static class ProjectTerms
{
    /// <summary>Returns the full name of what was typed, or of the project in this folder.</summary>
    /// <param name="typed">A project, a service or an instance, or null.</param>
    /// <exception cref="CliException">There is no name and no compose file, or the deployed project is another one.</exception>
    public static async Task<string> ResolveAsync(Call call, string? typed)
    {
        if (typed is not null)
        {
            return await ServiceNameResolver.ResolveAsync(call, typed);
        }

        LocalProject project;
        try
        {
            project = await LocalProject.LoadAsync(call, new ComposeSelection());
        }
        catch (CliException failure)
        {
            throw CliException.Usage(failure.Message, "name the project, or run the command in its folder");
        }

        return project.Name;
    }

    /// <summary>Protects a deployed project that only has the same name as the one in this folder.</summary>
    public static async Task RequireSameAsync(Call call)
    {
        var project = await LocalProject.LoadAsync(call, new ComposeSelection());
        project.RequireSame(await ExistingProject.LoadAsync(call, project.Name));
    }

    /// <summary>Sets <see cref="Call.Project"/>.</summary>
    public static async Task UseAsync(Call call, string target)
    {
        if (call.Output.IsJson)
        {
            return;
        }

        // The reads are stale, because they must not fail a command that works without a leader.
        var (name, mode) = (target.Split('/')[0], new ReadMode { Stale = true });
        try
        {
            // The history also knows a deleted project.
            var history = await Versions.Read(call, name, mode);
            var latest = new Component { SpecJson = history.Versions.FirstOrDefault()?.SpecJson ?? "" };
            call.Project = ServiceSummaries.SpecOf(latest) is var spec && DisplayNames.IsSingle(spec) ? spec : null;
        }
        catch (RpcException failure)
            when (failure.StatusCode is StatusCode.NotFound or StatusCode.PermissionDenied or StatusCode.InvalidArgument)
        {
            // The command itself reports a name that it cannot use.
        }
    }
}
