namespace Pryvd.Specs.Compose;

/// <summary>Advice for compose keys that have no equivalent in component files.</summary>
internal static class ComposeAdvice
{
    private const string Engine =
        "containers run with the engine's defaults; a program that needs other settings can run without an image, using 'driver: systemd'";
    private const string Network = "a container uses the network of its node; no action is needed";
    private const string Nothing = "has no effect in pryvd; no action is needed";
    private const string MissingService =
        "refers to a service that was not found; put its file next to this one, or correct the name, and import again";

    private static readonly (string Keys, string? Advice)[] Table =
    [
        ("annotations labels label_file deploy.labels", "pryvd does not use labels; a proxy finds instances through 'routes'"),
        ("attach container_name develop pull_policy deploy.endpoint_mode", Nothing),
        (
            "blkio_config cpu_count cpu_percent cpu_rt_period cpu_rt_runtime oom_kill_disable",
            "is not supported; 'limits' supports cpu, memory and tasks"
        ),
        ("credential_spec isolation use_api_socket", Engine),
        ("configs", "is not mounted; write the file under 'files' with 'mount', or put it into the image"),
        (
            "secrets",
            "store secrets in the cluster with 'pryvd var set --secret NAME=@FILE', and pass them to the program with ${var.NAME} in environment or {{ var.NAME }} in a file under 'files'"
        ),
        ("deploy.resources.reservations.devices", null),
        ("deploy.resources.reservations.generic_resources", Engine),
        (
            "deploy.restart_policy.max_attempts deploy.restart_policy.window",
            "a long-running instance is always restarted, with increasing delays"
        ),
        (
            "deploy.update_config deploy.rollback_config",
            "instances are updated one at a time, and a failed version is rolled back automatically; no action is needed"
        ),
        ("driver_opts mac_address network_mode networks", Network),
        ("extends", MissingService),
        ("external_links links", "service names are not host names in pryvd; see the notes on 'environment'"),
        ("healthcheck.test", "a health check defined in the image is not imported; write it under 'checks'"),
        ("healthcheck.start_interval", "a check has only one interval; see 'every'"),
        ("logging.driver logging.options", "output is kept on the node and shown by 'pryvd logs'; no action is needed"),
        ("models provider", "define the other service as a separate component, and pass its address under 'environment'"),
        (
            "post_start pre_start pre_stop",
            "has no equivalent; run the command in the image's start script, or in a 'run: once' part that this part waits for"
        ),
        (
            "volumes_from",
            "instances cannot share folders; let the programs exchange files over the network, or put them into one image"
        ),
    ];

    private static readonly Dictionary<string, string?> AdviceByKey = Table
        .SelectMany(row => row.Keys.Split(' ').Select(key => (key, row.Advice)))
        .ToDictionary(row => row.key, row => row.Advice, StringComparer.Ordinal);

    public static string? For(string key) => AdviceByKey.GetValueOrDefault(key, "is unknown and was skipped; check the spelling");
}
