//! Brings the agent from the operator's image into a pod. `agent/README.md` says what it does there.

use k8s_openapi::api::core::v1::{Container, EnvVar, PodTemplateSpec};
use multigres_agent::{DIRECTORY, PROGRAM, VERSION, settings};
use multigres_crds::labels;
use multigres_crds::v1alpha1::ResourceRequirements;
use serde::Serialize;

use super::container::{container, env, literal, with_read_only_root};
use super::pod::annotate;
use super::volume;

/// Name of the init container that copies the agent.
pub const INSTALL: &str = "install-agent";
/// Annotation of a pod with the image of that container. Unlike the image itself, no platform rewrites it.
pub const IMAGE: &str = "multigres.com/agent-image";
/// Field manager that gives the container of one pod another image than its workload has.
pub const LENDER: &str = "multigres-operator-agent";
const VOLUME: &str = "agent";

/// A command line of the agent.
pub fn command(words: &[&str]) -> Vec<String> {
    std::iter::once(path()).chain(words.iter().map(|&word| word.to_owned())).collect()
}

/// Lets the agent run the command of a container.
pub fn supervising(mut container: Container, role: &str) -> Container {
    container.command.get_or_insert_default().splice(..0, command(&[role]));
    container
}

/// The variable with the settings of a container.
pub fn settings(settings: &impl Serialize) -> EnvVar {
    // This is plain data, so serialization cannot fail.
    env(settings::VARIABLE, &literal(&serde_json::to_string(settings).unwrap_or_default()))
}

/// Gives the agent of this image to the containers that run it.
pub fn install(template: &mut PodTemplateSpec, image: &String) {
    annotate(template, IMAGE, Some(image));
    let own = template.metadata.get_or_insert_default().labels.get_or_insert_default();
    own.insert(labels::AGENT.to_owned(), VERSION.to_string());
    let pod = template.spec.get_or_insert_default();
    let mut installer = Container {
        command: Some(vec![format!("/usr/local/bin/{PROGRAM}"), "install".to_owned()]),
        volume_mounts: Some(vec![volume::mount(VOLUME, DIRECTORY)]),
        ..with_read_only_root(container(INSTALL, image, &ResourceRequirements::default()))
    };
    let init_containers = pod.init_containers.get_or_insert_default();
    let runs_agent = |it: &&mut Container| it.command.iter().flatten().next() == Some(&path());
    for user in init_containers.iter_mut().chain(&mut pod.containers).filter(runs_agent).rev() {
        user.volume_mounts.get_or_insert_default().push(volume::mount_read_only(VOLUME, DIRECTORY));
        // With the resources of the first user, it changes neither the pod's requests nor its quality of service.
        installer.resources.clone_from(&user.resources);
        installer.image_pull_policy.clone_from(&user.image_pull_policy);
    }
    init_containers.insert(0, installer);
    pod.volumes.get_or_insert_default().push(volume::empty(VOLUME));
}

fn path() -> String {
    format!("{DIRECTORY}/{PROGRAM}")
}
