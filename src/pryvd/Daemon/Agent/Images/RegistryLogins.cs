using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Pryvd.Guard.Containers;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Namespaces;

namespace Pryvd.Agent.Images;

/// <summary>
/// Looks up image registry credentials in the cluster or node variables. The variable <c>registry_login.HOST</c> holds
/// USER:PASSWORD, normally as a secret. For a registry with a port, use HOST_PORT as the host.
/// </summary>
internal sealed class RegistryLogins(NodeHost host, LeaderCalls leader)
{
    private const string Prefix = "registry_login.";
    private const string Hub = "docker.io";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns the encoded credentials for the engine, or an empty string if the image's registry has none.</summary>
    /// <exception cref="EngineException">The variable is not a valid login.</exception>
    /// <exception cref="Grpc.Core.RpcException">The secret cannot be decrypted.</exception>
    public async Task<string> GetAuthAsync(string image, Grant? caller, CancellationToken cancel)
    {
        var (registry, key) = (HostOf(image), KeyOf(image));
        if (
            host.Session is not { } session
            || Find(session.Store.Read().State.Vars, session.NodeName, key, caller) is not { } item
        )
        {
            return "";
        }

        var json = item.IsSecret
            ? (
                await new SecretDecryptor(host, leader).OpenAsync(
                    [item],
                    new Actor(session.NodeName, -1, 0),
                    DateTime.UtcNow + Timeout,
                    cancel
                )
            )[0]
            : item.Json;
        var fields = JsonElement.Parse(json) is { ValueKind: JsonValueKind.String } text ? text.GetString()!.Split(':', 2) : [];
        return fields.Length == 2
            ? Encode(
                new JsonObject
                {
                    ["username"] = fields[0],
                    ["password"] = fields[1],
                    ["serveraddress"] = registry,
                }
            )
            : throw new EngineException($"The variable {key} is not a valid login; it must be USER:PASSWORD.");
    }

    /// <summary>Returns the rights with which the cluster gets a project's images by itself: those of a deployer of its namespace.</summary>
    public static Grant? GrantOf(string project) =>
        NamespaceName.IsQualified(project)
            ? new Grant
            {
                Name = "",
                Role = AccessRole.Deploy,
                Namespace = NamespaceName.OfComponent(project),
                KeyHash = ByteString.Empty,
                ProofKey = ByteString.Empty,
                CreatedMs = 0,
                ExpiresMs = 0,
                CreatedBy = "",
            }
            : null;

    /// <summary>Returns the name of the variable that holds the credentials for an image's registry.</summary>
    internal static string KeyOf(string image) => Prefix + HostOf(image).Replace(':', '_');

    private static string HostOf(string image) =>
        image.Split('/') is [var first, _, ..] && (first == "localhost" || first.AsSpan().IndexOfAny('.', ':') >= 0)
            ? first
            : Hub;

    private static ExtraVar? Find(VarTable vars, string node, string key, Grant? caller) =>
        caller is null || caller.Reaches(NamespaceName.Default)
            ? vars.Find(new VarName(VarScope.ForNode(node), key)) ?? vars.Find(new VarName(VarScope.Cluster, key))
            : vars.Find(new VarName(VarScope.ForNamespace(caller.Namespace), key));

    private static string Encode(JsonObject login) =>
        Convert.ToBase64String(Encoding.UTF8.GetBytes(login.ToJsonString())).Replace('+', '-').Replace('/', '_');
}
