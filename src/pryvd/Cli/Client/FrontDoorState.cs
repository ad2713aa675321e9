using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Summaries;

namespace Pryvd.Cli.Client;

/// <summary>Reads the cluster's HTTPS proxy settings and status.</summary>
internal static class FrontDoorState
{
    /// <summary>Returns null if the variable is not set.</summary>
    public static async Task<string?> VariableAsync(Call call, string key)
    {
        var reply = await Pages.All(call, new ListVarsRequest { Scope = ScopeText.Default, Prefix = key });
        return reply.Vars.FirstOrDefault(variable => variable.Key == key) is { } found ? ExtraVar.Unquote(found.Json) : null;
    }

    /// <exception cref="CliException">A node lacks one of the programs and cannot install it.</exception>
    public static async Task RequireProgramsAsync(Call call, IEnumerable<Prerequisite> programs)
    {
        var request = new TestProgramsRequest { Programs = { programs.Select(program => program.Name) } };
        var reply = await call.Once(
            options => call.Daemon.Nodes.TestProgramsAsync(request, options),
            2 * ProgramPreflight.Timeout
        );
        if (reply.Problems.Count > 0)
        {
            throw CliException.Failed(
                string.Join('\n', reply.Problems),
                "nothing was changed; fix the problem and run the command again"
            );
        }
    }

    /// <summary>Returns null unless 'https enable' has created the proxy.</summary>
    public static async Task<ProxyPorts?> PortsAsync(Call call)
    {
        if (await VariableAsync(call, FrontDoorFile.FingerprintKey) is null)
        {
            return null;
        }

        try
        {
            var proxy = await ComponentChange.Get(call, FrontDoorFile.Proxy);
            return ServiceSummaries.SpecOf(proxy) is { } spec ? ProxyPorts.From(spec) : null;
        }
        catch (RpcException missing) when (missing.StatusCode == StatusCode.NotFound)
        {
            return null;
        }
    }

    public static async Task<string> FingerprintAsync(Call call)
    {
        var specs = new List<string>();
        foreach (var name in FrontDoorFile.Components)
        {
            specs.Add((await ComponentChange.Get(call, name)).SpecJson);
        }

        return FrontDoorFile.Fingerprint(specs);
    }
}
