using Pryvd.Model;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Finds the mistakes in a compose file that would make the import drop a setting, such as a misspelt key.</summary>
internal static class ComposeSchema
{
    /// <summary>
    /// The keys that the compose specification allows in each map. The items of a list have the path of the list.
    /// </summary>
    internal static readonly Dictionary<string, string> Keys = new(StringComparer.Ordinal)
    {
        [""] = "configs include jobs models name networks secrets services version volumes",
        ["services.*"] =
            "annotations attach blkio_config build cap_add cap_drop cgroup cgroup_parent command configs container_name "
            + "cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset "
            + "credential_spec depends_on deploy develop device_cgroup_rules devices dns dns_opt dns_search domainname "
            + "entrypoint env_file environment expose extends external_links extra_hosts gpus group_add healthcheck "
            + "hostname image init ipc isolation label_file labels links logging mac_address mem_limit mem_reservation "
            + "mem_swappiness memswap_limit models network_mode networks oom_kill_disable oom_score_adj pid pids_limit "
            + "platform ports post_start pre_start pre_stop privileged profiles provider pull_policy pull_refresh_after "
            + "read_only restart runtime scale secrets security_opt shm_size stdin_open stop_grace_period stop_signal "
            + "storage_opt sysctls tmpfs tty ulimits umask use_api_socket user userns_mode uts volumes volumes_from working_dir",
        ["services.*.deploy"] =
            "endpoint_mode labels mode placement replicas resources restart_policy rollback_config update_config",
        ["services.*.deploy.resources"] = "limits reservations",
        ["services.*.deploy.resources.limits"] = "cpus memory pids",
        ["services.*.deploy.resources.reservations"] = "cpus devices generic_resources memory",
        ["services.*.deploy.restart_policy"] = "condition delay max_attempts window",
        ["services.*.build"] =
            "additional_contexts args cache_from cache_to context dockerfile dockerfile_inline entitlements extra_hosts "
            + "isolation labels network no_cache no_cache_filter platforms privileged provenance pull sbom secrets shm_size "
            + "ssh tags target ulimits",
        ["services.*.configs"] = "gid mode source target uid",
        ["services.*.depends_on.*"] = "condition required restart",
        ["services.*.devices"] = "permissions source target",
        ["services.*.env_file"] = "format path required",
        ["services.*.healthcheck"] = "disable interval retries start_interval start_period test timeout",
        ["services.*.logging"] = "driver options",
        ["services.*.networks.*"] =
            "aliases driver_opts gw_priority interface_name ipv4_address ipv6_address link_local_ips mac_address priority use_service_name_alias",
        ["services.*.ports"] = "app_protocol host_ip mode name protocol published target",
        ["services.*.secrets"] = "gid mode source target uid",
        ["services.*.ulimits.*"] = "hard soft",
        ["services.*.volumes"] = "bind consistency image read_only source target tmpfs type volume",
        ["services.*.volumes.bind"] = "create_host_path propagation recursive selinux",
        ["services.*.volumes.volume"] = "labels nocopy subpath",
        ["services.*.volumes.tmpfs"] = "mode size",
        ["networks.*"] = "attachable driver driver_opts enable_ipv4 enable_ipv6 external internal ipam labels name",
        ["volumes.*"] = "driver driver_opts external labels name",
        ["secrets.*"] = "driver driver_opts environment external file labels name template_driver",
        ["configs.*"] = "content environment external file labels name template_driver",
    };

    private static readonly string[] Lists =
    [
        "volumes",
        "volumes_from",
        "ports",
        "secrets",
        "configs",
        "devices",
        "cap_add",
        "cap_drop",
    ];

    private static readonly string[] Collections = ["environment", "labels", "networks", "healthcheck", "deploy", "logging"];

    public static void Check(YamlMap document, ImportNotes notes) => Check(document, "", notes);

    private static void Check(YamlNode node, string path, ImportNotes notes)
    {
        foreach (var item in (node as YamlList)?.Items ?? [])
        {
            Check(item, path, notes);
        }

        var allowed = Keys.GetValueOrDefault(path)?.Split(' ');
        foreach (var (key, value) in (node as YamlMap)?.Entries ?? [])
        {
            if (allowed is null)
            {
                Check(value, $"{path}.*", notes);
            }
            else if (FindError(path, allowed, key.Value, value) is { } error)
            {
                notes.Refuse(key.At, error);
            }
            else if (allowed.Contains(key.Value))
            {
                Check(value, $"{path}.{key.Value}".TrimStart('.'), notes);
            }
        }
    }

    private static string? FindError(string path, string[] allowed, string key, YamlNode value)
    {
        if (!allowed.Contains(key) && !key.StartsWith("x-", StringComparison.Ordinal))
        {
            return $"compose files have no key '{Clip.To(key, 64)}' here.{SpellingSuggestion.Hint(key, allowed)}";
        }

        if (path != "services.*" || value is YamlText { IsNull: true })
        {
            return null;
        }

        return value switch
        {
            // The key remains only if it could not be resolved.
            _ when key == "extends" => "the service or file that 'extends' names was not found; correct the name",
            YamlMap when Lists.Contains(key) => $"'{key}' must be a list; begin each entry with '- '",
            YamlText when Collections.Contains(key) => $"'{key}' cannot be a single value; write its entries below it",
            _ => null,
        };
    }
}
