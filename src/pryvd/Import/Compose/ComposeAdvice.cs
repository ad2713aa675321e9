namespace Pryvd.Specs.Compose;

/// <summary>Advice for compose keys that have no equivalent in component files.</summary>
internal static class ComposeAdvice
{
    private const string Engine =
        "containers run with the container engine's defaults. If the program needs other settings, run it without an "
        + "image, using 'driver: systemd'";
    private const string Network = "a container uses the network of its node; no action is needed";
    private const string Nothing = "this key has no effect in pryvd; no action is needed";
    private const string MissingService =
        "refers to a service that was not found. Put its file next to this one, or correct the name, and import again";

    private static readonly (string Keys, string? Advice)[] Table =
    [
        ("annotations labels label_file deploy.labels", "pryvd does not use labels. A proxy finds instances through 'routes'"),
        ("attach container_name develop pull_policy deploy.endpoint_mode", Nothing),
        (
            "blkio_config cpu_count cpu_percent cpu_rt_period cpu_rt_runtime oom_kill_disable",
            "this limit is not supported; 'limits' supports cpu, memory and tasks"
        ),
        ("credential_spec isolation use_api_socket", Engine),
        ("configs", "this file is not mounted; list it under 'files' with 'mount', or put it into the image"),
        (
            "secrets",
            "store secrets in the cluster with 'pryvd var set --secret NAME=@FILE', and pass them to the program with "
                + "${var.NAME} in environment or {{ var.NAME }} in a file under 'files'"
        ),
        ("deploy.resources.reservations.devices", null),
        ("deploy.resources.reservations.generic_resources", Engine),
        (
            "deploy.restart_policy.max_attempts deploy.restart_policy.window",
            "pryvd always restarts a long-running instance, with increasing delays"
        ),
        (
            "deploy.update_config deploy.rollback_config",
            "instances are updated one at a time, and a failed version is rolled back automatically; no action is needed"
        ),
        ("driver_opts mac_address network_mode networks", Network),
        (
            "deploy.placement.preferences deploy.placement.max_replicas_per_node",
            "is not applied; 'nodes' and 'spread' under x-pryvd distribute a service"
        ),
        ("extends", MissingService),
        ("external_links links", "service names do not resolve as host names in pryvd; see the notes on 'environment'"),
        ("healthcheck.start_interval", "pryvd uses one interval for a health check; set it with 'every'"),
        (
            "logging.driver logging.options",
            "the container's output is kept on the node and shown by 'pryvd logs'; no action is needed"
        ),
        (
            "jobs",
            "jobs are not deployed, and never run. Define each as a service, with 'x-pryvd: { schedule: ... }' or with a profile "
                + "for 'pryvd compose run'"
        ),
        ("umask", "is not applied: the program has the container engine's umask. Set it in the command or in the image"),
        ("models provider", "define the other service as a separate component, and pass its address under 'environment'"),
        (
            "pre_start",
            "pryvd has no equivalent. Run the command in the image's start script, or in a 'run: once' part that "
                + "starts before this one"
        ),
        (
            "volumes_from",
            "instances cannot share folders; let the programs exchange files over the network, or put them into one image"
        ),
    ];

    private static readonly Dictionary<string, string?> AdviceByKey = Table
        .SelectMany(row => row.Keys.Split(' ').Select(key => (key, row.Advice)))
        .ToDictionary(row => row.key, row => row.Advice, StringComparer.Ordinal);

    public static string? For(string key) =>
        AdviceByKey.GetValueOrDefault(key, "this key is unknown and was skipped; check the spelling");
}
