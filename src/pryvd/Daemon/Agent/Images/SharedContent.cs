using Pryvd.Agent.Drivers;

namespace Pryvd.Agent.Images;

/// <summary>Applies the content of a deploy to a data folder or a written file once, however many services share it.</summary>
internal static class SharedContent
{
    /// <param name="target">The path in the container.</param>
    /// <param name="isNew">Whether the folder or file did not exist, so that any version is better than none.</param>
    public static void Update(ContainerRequest container, string target, bool isNew, Action apply)
    {
        if (!container.Senders.TryGetValue(target, out var senders))
        {
            apply();
            return;
        }

        var path = RecordOf(container.Home, container.HomePathOf(target));
        var record = HomeState.Read(path) ?? [];
        if (!isNew && !senders.IsCurrent(record))
        {
            return;
        }

        apply();
        var next = senders.After(record);
        if (next.Except(record).Any())
        {
            HomeState.Write(path, next);
        }
    }

    /// <summary>Whether the services have all been deployed with a version, so that none of them would apply it again.</summary>
    public static bool IsKnownTo(IEnumerable<string> services, string version, string home, string homePath) =>
        HomeState.Read(RecordOf(home, homePath)) is { } record
        && services.All(service => record.GetValueOrDefault(service) == version);

    private static string RecordOf(string home, string homePath) => HomeState.PathOf(home, "senders", homePath);
}
