using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>The named volumes of a compose file. A named volume may be backed by a host folder or a file server.</summary>
/// <param name="volumes">The file's top-level 'volumes' section.</param>
internal sealed class NamedVolumes(ComposeSection volumes, ComposeInterpolator interpolator)
{
    /// <summary>
    /// Returns a service's volume, extended with the settings from the matching entry in the top-level 'volumes' section.
    /// </summary>
    public ServiceVolume Resolve(ServiceVolume volume)
    {
        if (
            volume.IsPath
            || volume.IsTmpfs
            || volume.Source.Length == 0
            || volumes.Child(volume.Source) is not { Exists: true } definition
        )
        {
            return volume;
        }

        var (driver, options) = (definition.Text("driver") ?? "local", definition.Child("driver_opts"));
        var extension = definition.Child("x-pryvd");
        var isCache = extension.IsTrue("cache");
        extension.NoteUnusedKeys("volumes.x-pryvd.");
        if (isCache && (driver != "local" || options.Exists || volume.Subpath.Length > 0))
        {
            volumes.Refuse(
                volumes.PositionOf(volume.Source),
                $"the cache {volume.Source} is a folder that pryvd creates, and is mounted as a whole. Remove its 'driver', "
                    + "'driver_opts' and 'subpath', or 'cache'"
            );
        }

        string? folder = null;
        if (driver == "local-persist")
        {
            folder = options.Path("mountpoint");
        }
        else if (options.Text("o")?.Split(',').Any(option => option is "bind" or "rbind") == true)
        {
            folder = options.Path("device");
        }

        if (folder is not null)
        {
            return volume with
            {
                Source = volume.Subpath.Length > 0 ? $"{folder}/{volume.Subpath}" : folder,
                IsPath = true,
                IsExternal = true,
            };
        }

        if (driver == "local" && options.Text("device") is { } device)
        {
            var source = options.AddSharedSource(interpolator.Trace("o", options.Peek("o")));

            // A comma in the value of a variable would not separate options.
            string SealEach(string list) => string.Join(',', list.Split(',').Select(option => interpolator.Seal(source, option)));
            string?[] fields =
            [
                device,
                volume.Target,
                options.Text("type") ?? "none",
                options.Take("o") is { } mountOptions ? SealEach(interpolator.ForArgument(mountOptions)) : null,
            ];
            return volume with { Share = string.Join(' ', fields.OfType<string>().Select(FstabEntry.Escape)) };
        }

        if (driver != "local")
        {
            volumes.AddNote(
                volumes.PositionOf(volume.Source),
                volume.Source,
                $"in compose the driver {Model.Clip.To(driver, 64)} provides this volume. In pryvd it is a subfolder of "
                    + "the instance's data folder, and the volume's data is not copied"
            );
        }

        return volume with
        {
            IsExternal = definition.IsTrue("external") || definition.Peek("external") is YamlMap,
            IsCache = isCache,
        };
    }
}
