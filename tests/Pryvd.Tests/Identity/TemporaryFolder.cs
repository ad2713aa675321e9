using Pryvd.Hosting;

namespace Pryvd.Tests.Identity;

/// <summary>A folder that is deleted after the test.</summary>
internal sealed class TemporaryFolder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("pryvd-test-").FullName;

    public string In(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose()
    {
        if (!SpinWait.SpinUntil(TryDelete, TimeSpan.FromSeconds(10)))
        {
            throw new IOException(
                $"{Path} still has {string.Join(' ', Directory.GetFiles(Path, "*", SearchOption.AllDirectories))}"
            );
        }
    }

    /// <summary>Deletion can fail because a session that is shutting down may still write files.</summary>
    private bool TryDelete()
    {
        try
        {
            DirectoryTree.Delete(Path);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
