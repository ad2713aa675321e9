namespace Pryvd.Specs.Compose;

/// <summary>
/// Advice for the user about compose keys that pryvd does not import. Most of these keys have no effect in pryvd or need no
/// conversion.
/// </summary>
internal static class PartAdvice
{
    private const string Address =
        "the container engine assigns the MAC address. A program that needs a fixed MAC address must stay in compose";

    private static readonly HashSet<string> IgnoredKeys =
    [
        .. """
            annotations labels attach container_name develop pull_policy expose links networks network_mode profiles scale
            deploy.labels deploy.mode deploy.endpoint_mode deploy.placement deploy.update_config deploy.rollback_config
                deploy.restart_policy.max_attempts deploy.restart_policy.window logging.driver logging.options
            deploy.resources.reservations.devices
            """.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries),
    ];

    public static string? For(string key)
    {
        if (IgnoredKeys.Contains(key))
        {
            return null;
        }

        return key == "mac_address" ? Address : ComposeAdvice.For(key);
    }
}
