using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pryv.Internal.V1;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Volumes that the engine mounts for a container, such as network shares. Docker and podman both support them as volumes with
/// mount options. The options may contain passwords, so each volume is created for one container and removed with that container.
/// </summary>
/// <param name="container">The name of the container.</param>
internal sealed class ContainerVolumes(Engine engine, string container)
{
    // How a literal comma is written in a mount option.
    private const string EscapedComma = ",,";

    private int _createdCount;

    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public void Create(IReadOnlyList<GuardVolume> volumes)
    {
        for (var number = 0; number < volumes.Count; number++)
        {
            RequireOptions(volumes[number]);
            var body = new JsonObject
            {
                ["Name"] = NameOf(container, number),
                ["Driver"] = "local",
                ["DriverOpts"] = new JsonObject(
                    volumes[number].Options.Select(option => KeyValuePair.Create(option.Key, (JsonNode?)option.Value))
                ),
            };

            // Delete first, because the engine would reuse an existing volume with its old options.
            engine.Delete($"/volumes/{NameOf(container, number)}");
            _createdCount = number + 1;
            engine.Post("/volumes/create", Encoding.UTF8.GetBytes(body.ToJsonString()));
        }
    }

    /// <summary>Returns the mount entries for the container's create request.</summary>
    public static IEnumerable<JsonNode> Mounts(string container, IEnumerable<GuardVolume> volumes) =>
        volumes.Select(
            (volume, number) =>
                new JsonObject
                {
                    ["Type"] = "volume",
                    ["Source"] = NameOf(container, number),
                    ["Target"] = volume.Target,
                }
        );

    /// <summary>Removes the volumes of a removed container.</summary>
    /// <param name="names">All known volume names of the container.</param>
    public void Remove(IEnumerable<string> names)
    {
        foreach (
            var volume in names
                .Where(volume => volume.StartsWith(NameOf(container, null), StringComparison.Ordinal))
                .Union(Enumerable.Range(0, _createdCount).Select(number => NameOf(container, number)), StringComparer.Ordinal)
        )
        {
            try
            {
                engine.Delete($"/volumes/{volume}");
            }
            catch (GuardException)
            {
                // The volume cannot be removed, because it is in use elsewhere or the container engine is down. The next start of
                // the container recreates the volume.
            }
        }
    }

    /// <summary>Returns the volume names from a container's inspect response.</summary>
    public static IReadOnlyList<string> NamesIn(JsonElement found) =>
        found.TryGetProperty("Mounts", out var mounts) && mounts.ValueKind == JsonValueKind.Array
            ?
            [
                .. mounts
                    .EnumerateArray()
                    .Select(mount => mount.TryGetProperty("Name", out var name) ? name.GetString() ?? "" : "")
                    .Where(name => name.Length > 0),
            ]
            : [];

    private static string NameOf(string container, int? number) => $"{container}-share-{number}";

    /// <summary>
    /// Rejects mount options that contain an escaped comma if the engine is podman, whose mount program does not support the
    /// escape. Docker passes the options directly to the kernel.
    /// </summary>
    private void RequireOptions(GuardVolume volume)
    {
        if (volume.Options.Values.Any(text => text.Contains(EscapedComma, StringComparison.Ordinal)) && engine.IsPodman())
        {
            throw new EngineException(
                $"podman cannot mount {volume.Target} with a password that contains a comma. Write username=NAME and "
                    + "password=... into a file on every node, such as /etc/nas.credentials, and reference the file in the "
                    + "options: credentials=/etc/nas.credentials."
            );
        }
    }
}
