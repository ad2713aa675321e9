using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Guard.Containers;

/// <summary>Hashes of the request that created a container. They show whether a later run can start the same container.</summary>
/// <param name="Hosts">
/// The hosts entries are hashed separately. They change with every other deploy, and the daemon corrects them after a start.
/// </param>
internal sealed record ContainerFingerprint(string Settings, string Hosts)
{
    public const string Label = "pryvd.fingerprint";

    private const int HashBytes = 16;

    /// <param name="json">The request that creates the container.</param>
    /// <param name="generation">
    /// The variable that a kept container has. A project that returns to its node has a new generation, which must not cost it its
    /// containers' own files. A replica needs the current one.
    /// </param>
    public static ContainerFingerprint Create(byte[] json, GuardContainerOrder request, string? generation = null)
    {
        var body = JsonNode.Parse(json)!;
        var isReplica = request.Order.Environment.Any(text =>
            text.StartsWith($"{InstanceVariables.Role}=", StringComparison.Ordinal)
        );
        if (generation is not null && !isReplica)
        {
            var variables = body["Env"]!.AsArray().Select(variable => variable!.GetValue<string>());
            body["Env"] = new JsonArray([.. variables.Select(text => (JsonNode)(IsGeneration(text) ? generation : text))]);
        }

        var host = body["HostConfig"]!.AsObject();
        var hosts = Hash($"{host["ExtraHosts"]?.ToJsonString()}");
        host.Remove("ExtraHosts");

        // The size of the logs can change without a restart.
        host.Remove("LogConfig");
        var shares = request.Volumes.SelectMany(volume => volume.Options.Values);
        var settings = string.Join('\n', [request.Keep, $"{request.Order.SpecVersion}", body.ToJsonString(), .. shares]);
        return new ContainerFingerprint(Hash(settings), hosts);
    }

    public static bool IsGeneration(string variable) =>
        variable.StartsWith($"{InstanceVariables.Generation}=", StringComparison.Ordinal);

    public static ContainerFingerprint? Parse(string? label) =>
        label?.Split('.') is [var settings, var hosts] ? new ContainerFingerprint(settings, hosts) : null;

    /// <summary>Returns the request with this fingerprint as a label.</summary>
    public byte[] AddTo(byte[] json)
    {
        var body = JsonNode.Parse(json)!;
        body["Labels"]![Label] = $"{Settings}.{Hosts}";
        return Encoding.UTF8.GetBytes(body.ToJsonString());
    }

    private static string Hash(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, HashBytes);
}
