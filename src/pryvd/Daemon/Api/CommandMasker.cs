using Grpc.Core;
using Pryvd.Agent.Core;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Specs;

namespace Pryvd.Api;

/// <summary>Replaces the secrets of a project in a command line before it is logged or audited.</summary>
internal sealed class CommandMasker(NodeHost host, LeaderCalls leader)
{
    /// <summary>An operator must be able to enter an instance while there is no leader.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns only the first word if the secrets cannot be decrypted.</summary>
    /// <param name="instance">The name of an instance or of one of its services.</param>
    public async Task<string> MaskAsync(string instance, string command)
    {
        var session = host.RequireSession();
        var state = session.Store.Read().State;
        var component = instance.Split('/')[0];
        var spec = state.Running.Components.GetValueOrDefault(Project.NameOf(state.Running, component))?.Spec.WithAllParts();
        IEnumerable<string> keys = spec is null ? [] : ClusterVariables.KeysOf(spec).Union(TemplateVariables.RequiredBy(spec));
        var secrets = keys.Select(key => VarResolution.Find(state, session.NodeName, group: "", component, key))
            .OfType<ExtraVar>()
            .Where(item => item.IsSecret)
            .ToList();
        if (secrets.Count == 0)
        {
            return command;
        }

        try
        {
            var values = await new SecretDecryptor(host, leader).OpenAsync(
                secrets,
                new Actor(session.NodeName, -1, 0),
                DateTime.UtcNow + Timeout,
                CancellationToken.None
            );
            var names = secrets.Select(item => ClusterVariables.Prefix + item.Name.Key);
            return Redactor.Create(values.Zip(names, KeyValuePair.Create)).Redact(command);
        }
        catch (RpcException)
        {
            return $"{command.Split(' ')[0]} (the arguments could not be checked for secrets)";
        }
    }
}
