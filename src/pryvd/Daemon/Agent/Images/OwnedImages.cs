using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Runner;
using Pryvd.Guard;
using Pryvd.Guard.Containers;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

/// <summary>
/// Tracks the images that pryvd pulled into this node's container engine, and removes them when no component needs them. Images
/// that existed before the pull, or were tagged by hand later, are never removed. Each image has a tracking file, named after its
/// id, that lists its tags. The line <see cref="Used"/> is added once a component has run the image.
/// </summary>
internal sealed class OwnedImages(AgentPaths paths)
{
    /// <summary>
    /// The line in an image's tracking file that marks the image as used. It contains a space, so it cannot be mistaken for an
    /// image tag.
    /// </summary>
    private const string Used = "was used";

    /// <summary>
    /// How long a newly pulled image is protected from removal. The pull happens before the component is saved, and saving may
    /// wait for an operator's confirmation.
    /// </summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromHours(1);

    private static readonly TimeSpan CleanupInterval = TimeSpan.FromSeconds(10);

    private static readonly Lock _gate = new();

    private string Folder => $"{paths.Data}/pulled-images";

    public static PeriodicTask Cleanup(AgentContext parts)
    {
        var images = new OwnedImages(parts.Self.Paths);
        return new PeriodicTask("removing unused images", CleanupInterval, cancel => Task.Run(Run, cancel))
        {
            DelaysFirstRun = true,
        };

        bool IsNeededNow(string id) =>
            IsNeeded(parts.Session.Store.Read().State.Running, id)
            || parts.ExecSessions.OneOffs.Read().Wanted.Any(oneOff => Digits(oneOff.Spec.Image!.Id) == id);

        void Run()
        {
            try
            {
                images.RemoveUnneeded(parts.Images.Engine, IsNeededNow, DateTime.UtcNow);
            }
            catch (GuardException failure)
            {
                parts.Session.Context.Logger.LogDebug("Unneeded images could not be removed: {Reason}", failure.Message);
            }
        }
    }

    /// <summary>Removes an image that pryvd has loaded, or tracks it while another component still uses it.</summary>
    public void RemoveOrAdopt(Engine engine, string id)
    {
        if (engine.Find($"/images/{id}/json") is not { } image || TryRemove(engine, id, [.. TagsOf(image)]))
        {
            return;
        }

        lock (_gate)
        {
            DurableFile.CreateFolder(Folder);

            // An archive brings at most one name, so further names were added by hand and keep the image.
            Write(IdOf(image), TagsOf(image).Take(1).Append(Used));
        }
    }

    public bool WasPulled(string id) => File.Exists($"{Folder}/{Digits(id)}");

    public static HashSet<string> IdsIn(Engine engine) =>
        engine.Find("/images/json?all=1") is { ValueKind: JsonValueKind.Array } images
            ? [.. images.EnumerateArray().Select(IdOf)]
            : [];

    /// <summary>Records an image that pryvd has just pulled.</summary>
    /// <param name="image">The image as the engine describes it.</param>
    /// <param name="idsBefore">The result of <see cref="IdsIn"/> before the pull.</param>
    public void RecordPull(JsonElement image, IReadOnlySet<string> idsBefore)
    {
        lock (_gate)
        {
            if (!idsBefore.Contains(IdOf(image)))
            {
                DurableFile.CreateFolder(Folder);
                Write(IdOf(image), TagsOf(image));
            }
        }
    }

    /// <summary>
    /// Protects a pulled image from removal for another grace period, because a component is about to reference the image.
    /// </summary>
    public void Renew(string id) => Update(id, lines => lines.Where(line => line != Used));

    /// <summary>
    /// Records that a component now references a pulled image. This ends the grace period that protects a newly pulled image from
    /// removal.
    /// </summary>
    public void MarkUsed(string id) => Update(id, lines => lines.Union([Used]));

    /// <summary>Removes the tracked images that are no longer needed.</summary>
    /// <param name="isNeeded">Whether the image with the given hexadecimal id is still needed.</param>
    /// <param name="now">The current time on this machine's clock.</param>
    /// <exception cref="GuardException">The engine does not respond.</exception>
    public void RemoveUnneeded(Engine engine, Func<string, bool> isNeeded, DateTime now)
    {
        foreach (var file in Directory.Exists(Folder) ? Directory.GetFiles(Folder) : [])
        {
            lock (_gate)
            {
                if (!File.Exists(file))
                {
                    continue;
                }

                var id = Path.GetFileName(file);
                var lines = File.ReadAllLines(file);
                var wasUsed = lines.Contains(Used);
                var isDue = wasUsed || (now - File.GetLastWriteTimeUtc(file)).Duration() > GracePeriod;
                if (isNeeded(id))
                {
                    if (!wasUsed)
                    {
                        MarkUsed(id);
                    }
                }
                else if (isDue && TryRemove(engine, id, lines))
                {
                    File.Delete(file);
                }
            }
        }
    }

    /// <summary>
    /// Whether a component references the image. The previous component version also counts, because a failed update rolls back
    /// to that version.
    /// </summary>
    private static bool IsNeeded(ComponentTables running, string id) =>
        running
            .Components.Values.SelectMany(component =>
                new[] { component.Spec, running.Versions.DefaultRollbackTarget(component)?.Spec }
            )
            .Concat(running.Assignments.All.Select(assignment => assignment.Spec))
            .SelectMany(spec => spec?.ProcessSpecs ?? [])
            .Any(program => program.Image is { } image && Digits(image.Id) == id);

    /// <returns>False if a container still uses the image.</returns>
    private static bool TryRemove(Engine engine, string id, string[] ownTags)
    {
        if (engine.Find($"/images/{id}/json") is not { } image || TagsOf(image).Except(ownTags).Any())
        {
            return true;
        }

        try
        {
            engine.Delete($"/images/{id}");
            return true;
        }
        catch (EngineException)
        {
            return false;
        }
    }

    private static string IdOf(JsonElement image) => Digits(image.GetProperty("Id").GetString()!);

    private static string Digits(string id) => id[(id.IndexOf(':', StringComparison.Ordinal) + 1)..];

    public static IEnumerable<string> TagsOf(JsonElement image) =>
        image.TryGetProperty("RepoTags", out var tags) && tags.ValueKind == JsonValueKind.Array
            ? tags.EnumerateArray().Select(tag => tag.GetString()!).Where(tag => tag != "<none>:<none>")
            : [];

    private void Update(string id, Func<string[], IEnumerable<string>> change)
    {
        lock (_gate)
        {
            var file = $"{Folder}/{Digits(id)}";
            if (File.Exists(file))
            {
                Write(Digits(id), change(File.ReadAllLines(file)));
            }
        }
    }

    private void Write(string id, IEnumerable<string> lines) =>
        DurableFile.Write(
            $"{Folder}/{id}",
            Encoding.UTF8.GetBytes(string.Join('\n', lines)),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
}
