using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>
/// Tracks the instances whose 'thaw' hook must run before they accept writes again. This applies to instances that are being
/// backed up or were restored from a backup of frozen data. The list is stored on disk, so it survives crashes.
/// </summary>
internal sealed class PendingThaws(AgentPaths paths)
{
    private string Folder => $"{paths.Data}/held";

    public string FileOf(InstanceId instance) => $"{Folder}/{instance.ToString().Replace('/', ':')}";

    public bool Has(InstanceId instance) => File.Exists(FileOf(instance));

    /// <exception cref="IOException">The write failed.</exception>
    public void Write(InstanceId instance)
    {
        DurableFile.CreateFolder(Folder);
        DurableFile.Write(FileOf(instance), [], UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    public void Delete(InstanceId instance)
    {
        if (Has(instance))
        {
            File.Delete(FileOf(instance));
        }
    }

    public IReadOnlyList<InstanceId> All() =>
        !Directory.Exists(Folder)
            ? []
            :
            [
                .. Directory
                    .GetFiles(Folder)
                    .Select(file =>
                        InstanceId.TryParse(Path.GetFileName(file).Replace(':', '/'), out var instance)
                            ? instance
                            : (InstanceId?)null
                    )
                    .OfType<InstanceId>(),
            ];
}
