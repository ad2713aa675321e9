using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// The progress of migrating a running compose project to pryvd. It is written to disk before each step, so that another process
/// can restore the project after a crash.
/// </summary>
/// <param name="Project">The compose project name.</param>
/// <param name="Component">The component that replaces the project.</param>
/// <param name="Engine">Socket of the engine that runs the project.</param>
internal sealed partial record TakeOverJournal(
    string Project,
    string Component,
    string Engine,
    TakeOverStage Stage,
    IReadOnlyList<ProjectContainer> Containers
)
{
    /// <summary>The folder in which compose was started, or empty if unknown.</summary>
    [JsonIgnore]
    public string Folder => Containers.Select(container => container.Folder).FirstOrDefault(folder => folder?.Length > 0) ?? "";

    /// <exception cref="IOException">The journal cannot be read.</exception>
    public static TakeOverJournal Read(string path)
    {
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllBytes(path), TakeOverJsonContext.Default.TakeOverJournal)
                ?? throw new JsonException("it is empty");
        }
        catch (JsonException failure)
        {
            throw new IOException(
                $"{path} cannot be read: {failure.Message} Check with 'docker ps -a' whether the project named in the "
                    + "file is running. If it is not, start it. Then delete the file."
            );
        }
    }

    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Write(string path) =>
        DurableFile.Write(
            path,
            JsonSerializer.SerializeToUtf8Bytes(this, TakeOverJsonContext.Default.TakeOverJournal),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );

    [JsonSerializable(typeof(TakeOverJournal))]
    private sealed partial class TakeOverJsonContext : JsonSerializerContext;
}

internal enum TakeOverStage
{
    /// <summary>The compose project is still running, and its data is being copied.</summary>
    Copying,

    /// <summary>
    /// The compose project's containers are being stopped. The component that replaces the project exists in the cluster but is
    /// blocked from starting.
    /// </summary>
    Stopping,

    /// <summary>The component that replaces the compose project is now allowed to start.</summary>
    Starting,

    /// <summary>
    /// The migration is being rolled back. The compose project is running again, and the component that was to replace it may
    /// still exist in the cluster.
    /// </summary>
    Leaving,

    /// <summary>
    /// The compose project is still running. The component that will replace it may already exist in the cluster, but is blocked
    /// from starting.
    /// </summary>
    Preparing,
}
