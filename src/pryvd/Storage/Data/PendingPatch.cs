using Pryvd.Hosting;

namespace Pryvd.Agent.Data;

/// <summary>
/// The changes of a restore that has begun in a data folder. While they exist, the folder may be half restored: no process starts
/// on it and no standby follows it, until the node has applied all of them.
/// </summary>
internal sealed record PendingPatch(string Home)
{
    public string Path => RecordFile.Beside(Home, "patch");

    public bool Exists => File.Exists(Path);

    /// <summary>A folder would appear in the catalogue of copies, so the new marker is a file beside the patch.</summary>
    private string MarkerPath => RecordFile.Beside(Home, "patch-marker");

    /// <param name="patch">A flushed file on the same disk.</param>
    /// <param name="marker">A file with the marker that the folder gets in the end.</param>
    public void Begin(string patch, string marker)
    {
        DurableFile.Write(MarkerPath, File.ReadAllBytes(marker), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        File.Move(patch, Path);
        DurableFile.Flush(System.IO.Path.GetDirectoryName(Home)!);
    }

    /// <summary>Must follow the last change of the patch.</summary>
    public void End()
    {
        HomeMarker.Parse(File.ReadAllBytes(MarkerPath)).Write(Home);

        // A flush of the mount would not reach the disk below it.
        DurableFile.FlushAll(System.IO.Path.GetDirectoryName(Home)!);
        Delete();
    }

    /// <summary>A half restored folder that is set aside loses its marker, so that no restore or standby uses it.</summary>
    public void Abandon()
    {
        if (Exists)
        {
            File.Delete($"{Home}/{HomeMarker.FileName}");
            DurableFile.Flush(Home);
            Delete();
        }
    }

    private void Delete()
    {
        File.Delete(Path);
        DurableFile.Flush(System.IO.Path.GetDirectoryName(Home)!);
        File.Delete(MarkerPath);
    }
}
