using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Client;

/// <summary>Asks the daemon which instances a name such as <c>shop</c> or <c>shop/db</c> stands for.</summary>
internal static class TargetNames
{
    /// <summary>Returns the one instance of a project or a service. The id of an instance is returned unchanged.</summary>
    /// <exception cref="CliException">
    /// The name stands for no instance, or for several.
    /// </exception>
    public static async Task<string> InstanceAsync(Call call, string name, ReadMode? mode = null)
    {
        const string Forms = "name a project, a service such as shop/db, or an instance as component/number";
        try
        {
            return (await ResolveAsync(call, name, mode)).Instances switch
            {
                [var only] => only,
                [] => throw CliException.Failed($"{Visible.Sanitize(name)} has no instances.", Forms),
                var several => throw CliException.Failed(
                    $"{Visible.Sanitize(name)} has several instances: {Lines.Names([.. several])}.",
                    "name one of them"
                ),
            };
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            throw CliException.Failed(failure.Status.Detail, Forms);
        }
    }

    /// <summary>
    /// For commands that act on one process. Returns the name to send, which keeps its service, and the instance to show.
    /// </summary>
    public static async Task<(string Process, string Instance)> ProcessAsync(Call call, string name)
    {
        if (!name.Contains('/', StringComparison.Ordinal))
        {
            var instance = await InstanceAsync(call, name);
            return (instance, instance);
        }

        try
        {
            return (name, (await ResolveAsync(call, name)).Instances is [var only] ? only : name);
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            // An additional process, such as shop/worker-2, is not a service. The command itself reports an unknown name.
            return (name, name);
        }
    }

    /// <summary>
    /// Replaces the name of a service with that of the instance that runs it, or of the component if there are several. For
    /// commands that accept both.
    /// </summary>
    public static async Task<string> WithoutServiceAsync(Call call, string name, ReadMode? mode = null)
    {
        if (!name.Contains('/', StringComparison.Ordinal))
        {
            return name;
        }

        return (await ResolveAsync(call, name, mode)).Instances is [var only] ? only : name.Split('/')[0];
    }

    public static async Task<ResolveTargetReply> ResolveAsync(Call call, string name, ReadMode? mode = null)
    {
        if (InstanceId.TryParse(name, out _))
        {
            return new ResolveTargetReply { Instances = { name }, Data = { name } };
        }

        var request = new ResolveTargetRequest { Name = name, Mode = mode };
        return await call.Read(options => call.Daemon.Components.ResolveTargetAsync(request, options));
    }
}
