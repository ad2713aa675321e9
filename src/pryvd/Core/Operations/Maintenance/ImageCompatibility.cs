using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;

namespace Pryvd.Operations;

/// <summary>
/// Says whether a newer image can replace a service's image with no other change. A deploy derives more than the id from an image,
/// and only a deploy has the file that may override it.
/// </summary>
internal static class ImageCompatibility
{
    private const string InheritedCheck = "image";

    /// <returns>What has changed, or null if the image fits.</returns>
    public static string? FindChange(ProcessSpec service, bool isDatabase, ArtifactContent old, ArtifactContent next)
    {
        var (before, now) = (old.Config ?? new ImageConfig(), next.Config ?? new ImageConfig());
        if (old.Architecture != next.Architecture)
        {
            return $"it is for {next.Architecture} processors";
        }

        var (major, nextMajor) = (PostgresImage.MajorOf(service), PostgresImage.MajorOf(PostgresImage.WithMajor(service, now)));
        if (major != nextMajor)
        {
            return $"it has PostgreSQL {nextMajor}, and only minor versions are deployed automatically";
        }

        if (now.Volumes.Except(before.Volumes).FirstOrDefault(ImageSpec.HoldsData) is { } volume)
        {
            return $"it declares the new volume {volume}";
        }

        if (major > 0 && DataFolderOf(before) != DataFolderOf(now))
        {
            return "it keeps the database in another folder";
        }

        if (isDatabase)
        {
            return before.Entrypoint.Equals(now.Entrypoint) && before.Command.Equals(now.Command)
                ? null
                : "it starts differently";
        }

        if (service.Checks is [{ Name: InheritedCheck }, ..] && old.HealthCheck != next.HealthCheck)
        {
            return "it has another health check";
        }

        return service.Stop.Signal == SignalOf(old) && SignalOf(old) != SignalOf(next) ? "it has another stop signal" : null;
    }

    private static string SignalOf(ArtifactContent image) =>
        image.StopSignal.Length > 0 ? image.StopSignal : StopPolicy.Default.Signal;

    private static string? DataFolderOf(ImageConfig config) =>
        config.Environment.LastOrDefault(line => line.StartsWith("PGDATA=", StringComparison.Ordinal));
}
