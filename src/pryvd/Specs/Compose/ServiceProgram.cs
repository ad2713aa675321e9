using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>Writes the settings of a service that are the same for components and parts.</summary>
internal sealed class ServiceProgram(Service service, ComponentText component, ComposeSurroundings around)
{
    /// <summary>Writes the image.</summary>
    /// <param name="own">The name to use if compose builds the image and the file does not name it.</param>
    /// <param name="toBuild">Adds a note on how to build the image.</param>
    public void Image(string own, Action toBuild)
    {
        var build = service.Keys.Take("build");
        var image = service.Keys.Text("image");
        component.Add("image", image ?? own);
        if (service.Keys.Text("platform") is { } platform && around.Processor.Length > 0 && platform.Split('/').ElementAtOrDefault(1) is { } processor && processor != around.Processor)
        {
            service.Keys.Note("platform", $"this machine is {around.Processor}; 'docker pull --platform {Model.Clip.To(platform, 64)} {image ?? own}' gets that image, which runs on nodes with that architecture");
        }

        if (image is not null && build is not null)
        {
            service.Keys.Note("build", "build the image first, with 'docker compose build' on the node where you apply the component");
        }
        else if (image is null && build is null)
        {
            service.Keys.Note(service.Key.At, service.Name, $"the service has no image; name one, or put one next to the component file as {service.Name}.tar");
        }
        else if (image is null)
        {
            toBuild();
        }
    }

    /// <summary>
    /// Writes the restart policy. Unhealthy containers are not restarted, because compose only reports them, and a database that
    /// is stopped while it creates its files would lose them.
    /// </summary>
    public void Restart(ServiceRestart restart, Section deploy, bool hasCheck, string comment = "")
    {
        var policy = deploy.Sub("restart_policy");
        policy.Take("condition");
        if (restart.IsOnce)
        {
            policy.Take("max_attempts");
        }

        var delay = policy.Amount("delay", Amounts.Pause, "a time");
        policy.NoteRest("deploy.restart_policy.");
        if (hasCheck || delay is not null || restart.Retries is not null)
        {
            component.Group("restart", () =>
            {
                component.Amount("retries", restart.Retries?.ToString(CultureInfo.InvariantCulture));
                component.Add("first_delay", delay);
                if (hasCheck)
                {
                    component.Add("unhealthy", false, comment);
                }
            });
        }
    }

    public void Stop()
    {
        var (signal, grace) = (service.Keys.Text("stop_signal"), service.Keys.Amount("stop_grace_period", text => Amounts.Within(text, 0, SpecLimits.DayMs), "a time"));
        if ((signal ?? grace) is not null)
        {
            component.Group("stop", () =>
            {
                component.Add("signal", signal is null ? null : Amounts.Signal(signal));
                component.Add("grace", grace);
            });
        }
    }

    public void User() => component.Add("user", service.Keys.Text("user"));

    public void Logs()
    {
        var logging = service.Keys.Sub("logging");
        var options = logging.Sub("options");
        var (size, files) = (options.Amount("max-size", Amounts.Size, "a size"), options.Text("max-file"));
        if ((size ?? files) is not null)
        {
            component.Group("logs", () =>
            {
                component.Add("file_size", size);
                component.Add("files", files);
            });
        }

        if (logging.Text("driver") is not (null or "json-file" or "local" or "journald"))
        {
            logging.NoteLack("driver", "logging.driver");
        }
    }
}
