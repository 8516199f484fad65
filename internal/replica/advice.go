package replica

// InMachineFolder follows advice to start a coordinator with a new --state, a flag that the
// machines of 'dploda cluster start' and 'join' do not have.
const InMachineFolder = " (under 'dploda cluster', move the folder \"state\" out of --dir and repeat the command)"
